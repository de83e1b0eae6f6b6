package engine

import (
	"slices"

	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// circumstances returns the settings of a trial in the state with an index that its Service and endpoints do not show.
func (t *trial) circumstances(index int) (s bug.Settings) {
	s.Flag("timedSession", t.session != nil)
	for _, state := range t.States[:index+1] {
		s.Flag("services", slices.ContainsFunc(state.Services, func(v scenario.Service) bool { return v.ID != t.probe.Service }))
		s.Flag("prefixName", slices.ContainsFunc(state.Services, func(v scenario.Service) bool { return v.PrefixName }))
		s.Flag("slicesDeletedFirst", state.SlicesFirst)
		s.Flag("idle", state.IdleSeconds > 0)
		s.Flag("proxyRestarted", state.Node.Restart)
		s.Flag("nodeChanged", state.Node.Absent || state.Node.Moved || state.Node.SecondAddress)
	}
	return s
}
