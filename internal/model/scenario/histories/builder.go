// Package histories builds scenarios in which several Services that are chosen to collide change, along with a node and its proxy.
// After each step, every Service is probed, whether or not the step concerned it. Start at World.
package histories

import (
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

// builder has the states of a history so far.
type builder struct {
	*coverage.Lifecycle
	Builder
}

const secondPort = DefaultPort + 1

// names let a history refer to its Services by their IDs.
var names = []string{"0", "1", "2"}

func (w *World) history(changes ...Change) *builder {
	return (&builder{Lifecycle: w.Lifecycle, Builder: Builder{Supports: w.Supports, Names: names}}).then(changes...)
}

func (b *builder) then(changes ...Change) *builder {
	b.Add(changes...)
	return b
}

func put(id int, settings ...Setting) Change     { return Service(names[id], settings...) }
func replace(id int, settings ...Setting) Change { return Recreate(names[id], settings...) }
func remove(id int) Change                       { return Delete(names[id]) }

func pods(numbers ...int) Setting {
	var backends []Backend
	for _, n := range numbers {
		backends = append(backends, Numbered(n))
	}
	return Endpoints(backends...)
}

// hinted has two endpoints, each with a hint for its own zone.
var hinted = All(PreferClose, Endpoints(A0.ForZone(0), A1.ForZone(1)))
