package engine

import (
	"slices"

	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// circumstances returns the settings of a trial, up to the state at index, that cannot be read from its Service and endpoints.
func (t *trial) circumstances(index int) (s bug.Settings) {
	s.Flag("timedSession", t.session != nil)
	for _, state := range t.States[:index+1] {
		s.Flag("services", slices.ContainsFunc(state.Services, func(v scenario.Service) bool { return v.ID != t.probe.Service }))
		s.Flag("prefixName", slices.ContainsFunc(state.Services, func(v scenario.Service) bool { return v.PrefixName }))
		s.Flag("slicesDeletedFirst", state.SlicesFirst)
		s.Flag("idle", state.IdleSeconds > 0)
		s.Flag("proxyRestarted", state.Node.Restart)
		s.Flag("nodeRemoved", state.Node.Absent)
		s.Flag("nodeZoneChanged", state.Node.Moved)
		s.Flag("nodeAddressAdded", state.Node.SecondAddress)
		if v := state.Service(t.probe.Service); v != nil {
			s.Flag("inheritedAddress", v.Inherits != nil)
			s.Flag("fixedPort", slices.ContainsFunc(v.Ports, func(p scenario.Port) bool { return p.Number != 0 }))
			s.Flag("fixedTargetPort", slices.ContainsFunc(v.Ports, func(p scenario.Port) bool { return p.Target != 0 }))
		}
	}
	return s
}
