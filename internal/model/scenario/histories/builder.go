// Package histories builds histories: multi-step scenarios that change a node, its proxy, and several Services with similar names, ports and
// addresses. After each step, every Service is probed, whether or not the step changed it. Start at World.
package histories

import (
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

// builder accumulates the states of a multi-step scenario.
type builder struct {
	*coverage.Lifecycle
	Builder
}

const secondPort = DefaultPort + 1

// serviceNames holds the Service names, indexed by Service ID, because package steps refers to Services by name.
var serviceNames = []string{"0", "1", "2"}

func (w *World) newHistory(changes ...Change) *builder {
	return (&builder{Lifecycle: w.Lifecycle, Builder: Builder{Supports: w.Supports, Names: serviceNames}}).appendSteps(changes...)
}

func (b *builder) appendSteps(changes ...Change) *builder {
	b.Add(changes...)
	return b
}

func putService(id int, settings ...Setting) Change { return Service(serviceNames[id], settings...) }
func recreateService(id int, settings ...Setting) Change {
	return Recreate(serviceNames[id], settings...)
}
func deleteService(id int) Change { return Delete(serviceNames[id]) }

func withEndpoints(numbers ...int) Setting {
	var backends []Backend
	for _, n := range numbers {
		backends = append(backends, Numbered(n))
	}
	return Endpoints(backends...)
}

// withZoneHints sets trafficDistribution to PreferClose and adds two endpoints, each with a hint for its own zone.
var withZoneHints = All(PreferClose, Endpoints(A0.ForZone(0), A1.ForZone(1)))
