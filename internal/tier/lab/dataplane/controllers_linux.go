package dataplane

import (
	"context"
	"fmt"
	"sync"

	"github.com/service-conformance/conformance/internal/tier/lab/controlplane"
	"github.com/service-conformance/conformance/internal/tier/lab/process"
)

// Controllers manages the cluster's kube-controller-manager, which a check may stop for a while. It is safe for concurrent use.
type Controllers struct {
	mu              sync.Mutex
	controllerNames string
	process         *process.Process
	startCount      int
	stoppedByCheck  bool
}

func (c *Controllers) start(w *World, names string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.controllerNames = names
	return c.startProcess(w)
}

func (c *Controllers) startProcess(w *World) error {
	log := "controllers.log"
	c.startCount++
	if c.startCount > 1 { // use a new file, to keep the log of the previous process
		log = fmt.Sprintf("controllers-%d.log", c.startCount)
	}
	p, err := process.Start(controlplane.ControllerManager(w.parts.Binaries, w.Kubeconfig, c.controllerNames, w.parts.Dir.File(log)))
	if err != nil {
		return err
	}
	c.process = p
	return w.parts.Dir.Add(p)
}

// setRunning starts the controllers if run is true, and otherwise kills them as a crash would.
func (c *Controllers) setRunning(w *World, run bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case run != c.stoppedByCheck:
		return nil
	case run:
		c.stoppedByCheck = false
		return c.startProcess(w)
	}
	c.stoppedByCheck = true
	c.process.Kill()
	w.parts.Dir.Forget(c.process)
	return nil
}

// Alive returns nil if the controllers are running or a check has stopped them.
func (c *Controllers) Alive() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stoppedByCheck || c.process.Alive() {
		return nil
	}
	return c.process.DiedError()
}

// Process returns the kube-controller-manager process, or nil before the first start.
func (c *Controllers) Process() *process.Process {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.process
}

// StopControllers implements candidate.ControllerOwner.
func (d *dataPlane) StopControllers(context.Context) error {
	d.hasStoppedControllers.Store(true)
	return d.cluster.Controllers.setRunning(d.cluster, false)
}

// StartControllers implements candidate.ControllerOwner.
func (d *dataPlane) StartControllers(context.Context) error {
	return d.cluster.Controllers.setRunning(d.cluster, true)
}
