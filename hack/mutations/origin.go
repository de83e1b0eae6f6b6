//go:build linux

package main

import (
	"slices"
	"strings"
)

// origin says how a check came about. Checks are tried in this order, so the score of the generated ones owes nothing to the others.
type origin int

const (
	generated origin = iota
	// targeted checks were written to catch mutations that had survived, so their catches say little about other faults.
	targeted
	handWritten
	origins
)

// targetedChecks lists the checks that were written with the mutations in view. Add any check that you write for a survivor.
var targetedChecks = []string{
	"proxy-affinity-timeout: expires on each external address of a Service that uses all features",
	"proxy-affinity-timeout: follows an update of spec.sessionAffinityConfig.clientIP.timeoutSeconds",
	"proxy-captures-port: follow an update of spec.ports.protocol",
	"proxy-every-way: follows each field of a Service that uses all features",
	"proxy-externalname-stops-proxying: starts proxying a Service that was created as ExternalName when its type changes",
	"proxy-service-proxy-name: keeps the default proxy away from a Service that uses all features",
	"proxy-topology-hints-used: generated: endpoint conditions with each kind of hint",
}

func originOf(check string) origin {
	switch {
	case slices.Contains(targetedChecks, check):
		return targeted
	case strings.Contains(check, ": generated: "):
		return generated
	default:
		return handWritten
	}
}
