package dataplane

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/apiservers"
	"github.com/service-conformance/conformance/internal/tier/lab/controlplane"
	"github.com/service-conformance/conformance/internal/tier/lab/process"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
	"github.com/service-conformance/conformance/internal/tier/traffic"
)

// dnsServer is the cluster's CoreDNS, which starts on the first query.
type dnsServer struct {
	mu      sync.Mutex
	process *process.Process
	err     error // why the start failed; it is not retried, because every check would wait for it to fail again
	stopped bool
}

// Resolve implements candidate.DataPlane. It queries CoreDNS directly on loopback, and not through a Service.
func (d *dataPlane) Resolve(ctx context.Context, questions []candidate.Question) ([]candidate.Resolution, error) {
	if err := d.cluster.ensureDNS(ctx); err != nil {
		return nil, err
	}
	results := make([]candidate.Resolution, len(questions))
	errs := make([]error, len(questions))
	var asked sync.WaitGroup
	for i, q := range questions {
		asked.Go(func() {
			const domain = programs.ClusterDomain
			search := []string{q.From.Namespace + ".svc." + domain, "svc." + domain, domain} // the search list that a kubelet gives a pod
			results[i], errs[i] = traffic.Search(q, search, domain, func(q candidate.Question) (candidate.Resolution, error) {
				return traffic.Ask(ctx, controlplane.Loopback(programs.DNSPort), domain+".", q)
			})
		})
	}
	asked.Wait()
	return results, errors.Join(errs...)
}

func (w *World) ensureDNS(ctx context.Context) error {
	if w.parts.CoreDNS == "" {
		return candidate.Unavailable("directory %s has no %s binary", w.parts.Binaries.Dir, programs.CoreDNS)
	}
	s := &w.dns
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.stopped:
		return apiservers.ErrClosed
	case s.err != nil:
		return s.err
	case s.process != nil && !s.process.Alive():
		return s.process.DiedError()
	case s.process != nil:
		return nil
	}
	var err error
	if s.process, err = w.startDNS(ctx); err != nil && ctx.Err() == nil {
		s.err = err // an interrupted start is not recorded, so the next check tries again
	}
	return err
}

// startDNS starts CoreDNS in this process's network namespace, and waits until it has synced the Services.
func (w *World) startDNS(ctx context.Context) (_ *process.Process, err error) {
	dir := w.parts.Dir
	config := dir.File("Corefile")
	if err := os.WriteFile(config, []byte(programs.CoreFile(w.Kubeconfig)), 0o600); err != nil {
		return nil, err
	}
	p, err := process.Start(process.Command{Name: string(programs.CoreDNS), Path: w.parts.Binaries.Path(programs.CoreDNS), Log: dir.File("coredns.log"), Args: []string{"-conf", config}})
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			p.Kill()
			dir.Forget(p)
		}
	}()
	if err := dir.Add(p); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, controlplane.StartTimeout, fmt.Errorf("not ready after %s", controlplane.StartTimeout))
	defer cancel()
	for {
		// CoreDNS fails queries until it has synced its objects, so any other response means that it is ready.
		result, err := traffic.Ask(ctx, controlplane.Loopback(programs.DNSPort), programs.ClusterDomain+".", candidate.Question{Name: "kubernetes.default.svc", Type: candidate.A})
		if err == nil && result.Said != candidate.Failed && result.Said != candidate.Unanswered {
			return p, nil
		}
		select {
		case <-p.Done:
			return nil, p.DiedError()
		case <-ctx.Done():
			return nil, fmt.Errorf("wait for CoreDNS: %w; its log ends with: %s", context.Cause(ctx), process.LogTail(p.Log, 3))
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func (s *dnsServer) stop(dir *process.RunDir) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopped = true
	if s.process != nil {
		s.process.Kill()
		dir.Forget(s.process)
	}
}
