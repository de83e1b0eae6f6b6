package main

import (
	"context"
	"fmt"
	"sync"

	"github.com/service-conformance/conformance/framework/candidate"

	"github.com/service-conformance/conformance/internal/run/preflight"
	"github.com/service-conformance/conformance/internal/run/quick"
)

// checkQuickPods returns an error if the --quick checks start more backend pods than package preflight allows
// for when it fits a run into low inotify limits. peaks maps each check to its highest number of backend pods.
func checkQuickPods(peaks map[string]int) error {
	excess, large := 0, map[string]int{}
	for _, name := range quick.Checks() {
		if n := peaks[name]; n > preflight.PodsPerCheck {
			excess, large[name] = excess+n-preflight.PodsPerCheck, n
		}
	}
	if excess > preflight.MostQuickBackends-preflight.PodsPerCheck {
		return fmt.Errorf("these checks of --quick have more backends than preflight.QuickWorkers plans for; use fewer, or update it: %v", large)
	}
	return nil
}

// backendCounter wraps an implementation, and counts the backend pods of the running check.
type backendCounter struct {
	candidate.Candidate
	mu         sync.Mutex
	live, peak int
}

func (c *backendCounter) add(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.live += n
	c.peak = max(c.peak, c.live)
}

// takePeak returns the highest number of backends since the last call.
func (c *backendCounter) takePeak() (peak int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	peak, c.live, c.peak = c.peak, 0, 0
	return peak
}

func (c *backendCounter) DataPlane(ctx context.Context, q candidate.DataPlaneRequest) (candidate.DataPlane, error) {
	plane, err := c.Candidate.DataPlane(ctx, q)
	if err != nil {
		return nil, err
	}
	return &countingDataPlane{plane.(kindDataPlane), c}, nil
}

// kindDataPlane combines the interfaces that a data plane on kind implements.
type kindDataPlane interface {
	candidate.DataPlane
	candidate.NodeOwner
	candidate.ControllerOwner
}

type countingDataPlane struct {
	kindDataPlane
	counter *backendCounter
}

func (d *countingDataPlane) StartPod(ctx context.Context, p candidate.Pod) (candidate.Pod, error) {
	d.counter.add(1)
	return d.kindDataPlane.StartPod(ctx, p)
}

func (d *countingDataPlane) Remove(ctx context.Context, name candidate.PodName) error {
	d.counter.add(-1)
	return d.kindDataPlane.Remove(ctx, name)
}
