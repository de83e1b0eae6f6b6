package main

import (
	"fmt"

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
