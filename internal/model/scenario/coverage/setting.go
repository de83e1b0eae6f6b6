package coverage

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// choice identifies one value of one dimension, such as spec.type=NodePort, by its indexes in the table of dimensions that traffic rules are tested across.
type choice struct{ dimension, value int }

func (c choice) circumstance() *circumstance { return &circumstances[c.dimension].values[c.value] }

func (c choice) String() string {
	return circumstances[c.dimension].dimension + "=" + c.circumstance().name
}

// allChoices lists every value of every dimension, and choiceByName indexes them by "dimension=value".
var allChoices, choiceByName = func() (all []choice, named map[string]choice) {
	named = map[string]choice{}
	for d := range circumstances {
		for v := range circumstances[d].values {
			all, named[choice{d, v}.String()] = append(all, choice{d, v}), choice{d, v}
		}
	}
	return all, named
}()

// setting describes a Service by selecting a value for each dimension: the value's index plus 1, or 0 if the dimension is unset and has its default.
type setting [len(circumstances)]uint8

func (s setting) choiceFor(dimension int) choice {
	return choice{dimension, max(0, int(s[dimension])-1)}
}

func (s setting) has(name string) bool {
	c := choiceByName[name]
	return s.choiceFor(c.dimension) == c
}

// add returns s with each named "dimension=value" and its prerequisites. It returns false if a dimension already has another value.
func (s setting) add(names ...string) (setting, bool) {
	for _, name := range names {
		c, ok := choiceByName[name]
		if !ok {
			panic("unknown circumstance " + name)
		}
		if s[c.dimension] != 0 && s.choiceFor(c.dimension) != c {
			return s, false
		}
		s[c.dimension] = uint8(c.value + 1)
		if s, ok = s.add(c.circumstance().prerequisites...); !ok {
			return s, false
		}
	}
	return s, true
}

// replace changes one dimension, and resets the dimensions that required its old value.
func (s setting) replace(c choice) setting {
	s[c.dimension] = uint8(c.value + 1)
	for d := range s {
		if slices.ContainsFunc(s.choiceFor(d).circumstance().prerequisites, func(name string) bool { return !s.has(name) }) {
			s[d] = 0
		}
	}
	return s
}

// beforeUpdate returns the configuration that the Service had before its update, or s if there is no update.
func (s setting) beforeUpdate() setting {
	earlier := s
	for d := range s {
		if was := s.choiceFor(d).circumstance().updatedFrom; was != "" {
			earlier = earlier.replace(choiceByName[was])
		}
	}
	return earlier
}

// buildState returns the Service and EndpointSlices that s describes. It returns false if they are invalid or not supported.
func (s setting) buildState(supported func([]spec.ID) bool) (scenario.State, bool) {
	d := &draft{Service: scenario.Service{Families: "4"}, node0Endpoint: readyEndpoint()}
	for i := range s {
		c := s.choiceFor(i).circumstance()
		if c.validIf != nil && !c.validIf(d) || len(c.needs) > 0 && !supported(c.needs) {
			return scenario.State{}, false
		}
		if c.set != nil {
			c.set(d)
		}
	}
	for _, p := range d.Ports {
		d.slicePorts = append(d.slicePorts, scenario.SlicePort{Name: new(p.Name), Protocol: p.Protocol, Number: scenario.BackendPort})
	}
	return d.buildState(d.IPFamilies()), !d.ExternalLocal || d.Type != "" || supported(requirements(spec.ProxyExternalLocalClusterIPType))
}

// addSupported returns s with each named "dimension=value" that is supported and does not conflict with the earlier ones.
func (s setting) addSupported(supported func([]spec.ID) bool, names ...string) setting {
	for _, name := range names {
		next, fits := s.add(name)
		if _, ok := next.buildState(supported); ok && fits {
			s = next
		}
	}
	return s
}
