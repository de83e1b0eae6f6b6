package dataplane

import (
	"context"
	"errors"

	"github.com/service-conformance/conformance/internal/tier/apiservers"
)

// Crashed returns an error if a shared component that watches Services, such as a proxy or CoreDNS, has crashed.
func (w *World) Crashed() error {
	if w.Server.Alive() != nil { // if the API server is down, do not blame the other components
		return nil // Alive reports the API server's exit to the checks
	}
	if w.dns.mu.TryLock() { // do not block while CoreDNS is starting, which holds the lock
		defer w.dns.mu.Unlock()
		if p := w.dns.process; p != nil && p.Died() {
			return p.DiedError()
		}
	}
	return w.Alive()
}

// Recover deletes the objects of a run and restarts the components that crashed. No check may be running.
func (w *World) Recover(ctx context.Context, runID string) error {
	if err := apiservers.DeleteServiceObjects(ctx, w.Api, runID); err != nil {
		return err
	}
	for _, n := range w.Shared {
		// Restart every proxy, because a proxy that is still running may be about to crash on an object that it has already read.
		n.StopProxy()
		if err := n.StartProxy(SharedProxy()); err != nil {
			return err
		}
	}
	for _, p := range w.parts.Dir.Processes() {
		p.MarkRecovered()
	}
	w.dns.mu.Lock()
	if p := w.dns.process; p != nil && !p.Alive() {
		w.dns.process = nil // the next query restarts CoreDNS
	}
	w.dns.mu.Unlock()
	var errs []error
	if w.Controllers.Alive() != nil {
		errs = append(errs, w.Controllers.start(w, w.Controllers.controllerNames))
	}
	if w.Balancers != nil && !w.Balancers.Alive() {
		errs = append(errs, w.startServiceController())
	}
	for _, n := range w.Shared {
		errs = append(errs, n.WaitUntilItServes(ctx))
	}
	return errors.Join(errs...)
}
