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

// affinityTrials is how many connections in a row must reach the same one of two pods to prove session affinity rather than chance.
var affinityTrials = check.TrialsUntil(0.5)

func withClientIPAffinity(timeout time.Duration) check.ServiceOption {
	return check.With(func(svc *corev1.Service) {
		svc.Spec.SessionAffinity = corev1.ServiceAffinityClientIP
		svc.Spec.SessionAffinityConfig = &corev1.SessionAffinityConfig{ClientIP: &corev1.ClientIPConfig{TimeoutSeconds: new(int32(timeout.Seconds()))}}
	})
}

// createAffinityService creates a Service with session affinity and two backends, and waits until the client sticks to one of them.
func (s *fixture) createAffinityService(ctx context.Context, options ...check.ServiceOption) ([]candidate.Pod, service) {
	pods := append(s.Backends(ctx, "app", s.Node(1)), s.backend)
	svc := s.createService(ctx, pods, append(options, withClientIPAffinity(3*time.Hour))...)
	s.Expect(ctx, "a Service with session affinity is created", check.Case{From: s.client, To: svc.addr, Want: check.AlwaysBySame(pods...)})
	return pods, svc
}

func observeAffinityScope(ctx context.Context, s *fixture) {
	ports := make([]corev1.ServicePort, 1+affinityTrials)
	for i := range ports {
		ports[i] = check.Port(fmt.Sprint("port-", i), corev1.ProtocolTCP, int32(servicePort+i), check.BackendPort)
	}
	pods, svc := s.createAffinityService(ctx, check.WithPorts(ports...))
	// First, a second client connects to every other port. A round-robin proxy would otherwise start all ports at the same pod, which
	// would look like affinity that spans the whole Service.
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
	recordDeclaration(spec.AffinityScope, ifElse(check.AlwaysBySame(pods...).Met(met), "service", "port"))
}

func observeAffinityTimeout(ctx context.Context, s *fixture) {
	const (
		timeout  = 3 * time.Second
		expired  = timeout + time.Second // an extra second, because some proxies count whole seconds
		step     = timeout / 6
		services = 6 // Services tested in parallel, so that each wait for the timeout yields several samples
	)
	pods, _ := s.createAffinityService(ctx)
	var cases []check.Case
	var probes []candidate.Probe
	for range services {
		to := s.createService(ctx, pods, withClientIPAffinity(timeout)).addr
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
	// moves connects repeatedly at the given interval. It reports whether the client changed pods, and the longest gap between connections.
	moves := func(interval time.Duration) (moved bool, idle time.Duration) {
		last := connect()
		for range (affinityTrials + services - 1) / services * int(expired/interval) {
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
		recordDeclaration(spec.AffinityTimeout, "fixed")
		check.LeaveUnjudged("", "timeoutSeconds is ignored, so the timeout cannot be made short enough")
	}
	recordDeclaration(spec.AffinityTimeout, "settable")
	moved, idle := moves(step)
	if moved && idle > timeout-time.Second {
		check.TooSlow("the client was idle for %s, so its affinity timeout of %s may have expired", idle, timeout)
	}
	recordDeclaration(spec.AffinityTimer, ifElse(moved, "fixed", "refreshed"))
}
