package cluster

import (
	"context"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Controllers stops and starts the controllers of a disposable cluster. A check that uses it runs alone.
type Controllers interface {
	// Stop keeps the controllers from running until Start. It may be called when they are already stopped.
	Stop(ctx context.Context) error
	// Start starts new instances of the controllers. It may be called while they run.
	Start(ctx context.Context) error
}

var _ candidate.ControllerOwner = (*dataPlane)(nil)

// StopControllers implements candidate.ControllerOwner.
func (d *dataPlane) StopControllers(ctx context.Context) error {
	c := d.cluster.options.Controllers
	if c == nil {
		return candidate.UnavailableHere("--tier lab or kind", "checks cannot stop these controllers")
	}
	d.controllersStopped.Store(true)
	return c.Stop(ctx)
}

// StartControllers implements candidate.ControllerOwner.
func (d *dataPlane) StartControllers(ctx context.Context) error {
	if !d.controllersStopped.Load() {
		return nil
	}
	err := d.cluster.options.Controllers.Start(ctx)
	if err == nil {
		d.controllersStopped.Store(false)
	}
	return err
}
