package selftest

import (
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// Two properties keep a verdict fair: a fault in an optional feature costs no core requirement, and a fault in creation
// is never blamed on update or deletion.

// reachesCore explains why a fault in an optional feature still costs core requirements. A key is a fault or a feature.
var reachesCore = map[string]string{
	spec.FeatureEndpointControllers:    "checks of core behavior select their pods",
	"unfitting-hints-used":             "a Service with ready endpoints answers nobody",
	"affinity-default-client-ip":       plainServices,
	"distribution-defaulted":           plainServices,
	"ip-families-default-last":         plainServices,
	"node-port-for-everyone":           plainServices,
	"node-port-first-only":             byNodePorts,
	"node-port-not-shared":             byNodePorts,
	"node-port-of-first-port-only":     byNodePorts,
	"node-port-static-only-upper-band": byNodePorts,
	"outside-far-node-port":            byNodePorts,
	"health-check-not-cleared":         "checks of type changes start from a LoadBalancer Service",
	"selector-no-alias":                "only a change to ExternalName releases a cluster IP",
	"dual-stack-ignored":               "checks that test both IP families with one Service are inconclusive",
	"source-ranges-of-others":          "generated checks do not trace a failure to another Service",
}

const (
	plainServices = "it changes Services that do not use the feature"
	byNodePorts   = "the only checks of a core requirement need node ports"
)

// coreCost returns the core requirements that fail or are blocked by a fault that targets only optional features.
func (s *Score) coreCost(c *spec.Catalogue) []spec.ID {
	if slices.ContainsFunc(s.Breaks, func(id spec.ID) bool { return !spec.IsOptional(c.Get(id).Feature) }) {
		return nil
	}
	if reachesCore[s.Name] != "" || slices.ContainsFunc(s.Breaks, func(id spec.ID) bool { return reachesCore[c.Get(id).Feature] != "" }) {
		return nil
	}
	return slices.DeleteFunc(slices.Concat(s.Red, s.Blocked), func(id spec.ID) bool { return c.Get(id).Profile != spec.ProfileCore })
}

// blamedOnChange returns the requirements about an update or deletion that fail, although the fault targets their set-up.
func (s *Score) blamedOnChange(c *spec.Catalogue) []spec.ID {
	return slices.DeleteFunc(s.others(), func(id spec.ID) bool {
		setUp := c.Get(id).SetUp
		return setUp == "" || !slices.ContainsFunc(s.Breaks, func(target spec.ID) bool {
			return target == setUp || slices.Contains(c.Foundations(setUp), target)
		})
	})
}

// unfair returns a line for each fault that violates one of the properties. A quick self-test cannot tell.
func (c *Card) unfair() (lines []string) {
	if c.quick {
		return nil
	}
	for i := range c.Faults {
		s := &c.Faults[i]
		if ids := s.coreCost(spec.Default()); len(ids) > 0 {
			lines = append(lines, fmt.Sprintf("%s is in an optional feature, but costs core requirements: %s", s.Name, plaintext.List(ids)))
		}
		if ids := s.blamedOnChange(spec.Default()); len(ids) > 0 {
			lines = append(lines, fmt.Sprintf("%s is in creation, but is blamed on an update or deletion: %s", s.Name, plaintext.List(ids)))
		}
	}
	return lines
}

func (c *Card) writeUnfair(out io.Writer) {
	for _, line := range c.unfair() {
		fmt.Fprintf(out, "UNFAIR      %s\n", line)
	}
}

// writeExceptions writes the section of the scorecard on faults that may cost core requirements.
func writeExceptions(w io.Writer) {
	fmt.Fprint(w, `
## Optional features that cost core requirements

The self-test fails if a fault in an optional feature fails or blocks a core requirement. These are the exceptions.

| fault or feature | reason |
|---|---|
`)
	for _, name := range slices.Sorted(maps.Keys(reachesCore)) {
		fmt.Fprintf(w, "| `%s` | %s |\n", name, reachesCore[name])
	}
}
