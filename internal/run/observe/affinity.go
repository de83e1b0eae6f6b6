package observe

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// choices is how many times a client must stay on one of two pods before that counts as session affinity and not as chance.
var choices = check.TrialsUntil(0.5)

func sticky(timeout time.Duration) check.ServiceOption {
	return check.With(func(svc *corev1.Service) {
		svc.Spec.SessionAffinity = corev1.ServiceAffinityClientIP
		svc.Spec.SessionAffinityConfig = &corev1.SessionAffinityConfig{ClientIP: &corev1.ClientIPConfig{TimeoutSeconds: new(int32(timeout.Seconds()))}}
	})
}

// withAffinity returns two backends and their Service, once session affinity keeps the client on one of them.
func (s *stage) withAffinity(ctx context.Context, options ...check.ServiceOption) ([]candidate.Pod, service) {
	pods := append(s.Backends(ctx, "app", s.Node(1)), s.backend)
	svc := s.create(ctx, pods, append(options, sticky(3*time.Hour))...)
	s.Expect(ctx, "a Service with session affinity is created", check.Case{From: s.client, To: svc.addr, Want: check.AlwaysBySame(pods...)})
	return pods, svc
}

func affinityScope(ctx context.Context, s *stage) {
	ports := make([]corev1.ServicePort, 1+choices)
	for i := range ports {
		ports[i] = check.Port(fmt.Sprint("port-", i), corev1.ProtocolTCP, int32(servicePort+i), check.BackendPort)
	}
	pods, svc := s.withAffinity(ctx, check.WithPorts(ports...))
	// Another client uses every other port first, or round robin would give this one the same pod on all of them.
	other := s.ClientPod(ctx, s.Node(0))
	var before, own []check.Case
	for i, p := range ports {
		c := check.Case{From: s.client, To: check.ServiceAddress(svc.Service, p.Port), Want: check.AnsweredBy(pods...), Shots: 1}
		own = append(own, c)
		c.From = other
		if i%2 == 1 {
			before = append(before, c)
		}
	}
	s.Expect(ctx, "the Service is created", before...)
	met := slices.Concat(s.Expect(ctx, "the Service is created", own...)...)
	found(spec.AffinityScope, either(check.AlwaysBySame(pods...).Met(met), "service", "port"))
}

func affinityTime(ctx context.Context, s *stage) {
	const (
		timeout  = 3 * time.Second
		expired  = timeout + time.Second // some proxies count whole seconds
		step     = timeout / 6
		services = 6 // each Service adds one trial per timeout
	)
	pods, _ := s.withAffinity(ctx)
	var cases []check.Case
	var probes []candidate.Probe
	for range services {
		to := s.create(ctx, pods, sticky(timeout)).addr
		cases = append(cases, check.Case{From: s.client, To: to, Want: check.AnsweredBy(pods...)})
		probes = append(probes, candidate.Probe{From: s.client, To: to, Protocol: corev1.ProtocolTCP, Timeout: check.LossTimeout})
	}
	s.Expect(ctx, "Services with a short affinity timeout are created", cases...)
	connect := func() []candidate.Outcome {
		met := slices.Concat(s.Send(ctx, probes...)...)
		if !check.AnsweredBy(pods...).Met(met) {
			check.Abort("a connection to a Service with session affinity was not answered")
		}
		return met
	}
	// moves reports whether the client changes pods when it connects at an interval, and its longest idle time.
	moves := func(interval time.Duration) (moved bool, idle time.Duration) {
		last := connect()
		for range (choices + services - 1) / services * int(expired/interval) {
			s.Pass(ctx, interval)
			now := connect()
			for i := range now {
				moved, idle = moved || now[i].Pod != last[i].Pod, max(idle, now[i].Start.Add(now[i].Duration).Sub(last[i].Start))
			}
			last = now
			if moved {
				break
			}
		}
		return moved, idle
	}
	if moved, _ := moves(expired); !moved {
		found(spec.AffinityTimeout, "fixed")
		check.LeaveUnjudged("", "timeoutSeconds is ignored, so the timeout cannot be made short enough")
	}
	found(spec.AffinityTimeout, "settable")
	moved, idle := moves(step)
	if moved && idle > timeout-time.Second {
		check.TooSlow("the client was idle for %s, so its affinity timeout of %s may have expired", idle, timeout)
	}
	found(spec.AffinityTimer, either(moved, "fixed", "refreshed"))
}
