package coverage

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// valueIndex identifies one value of one dimension, such as spec.type=NodePort, by its indexes in ruleDimensions.
type valueIndex struct{ dimension, value int }

func (c valueIndex) definition() *ruleDimensionValue {
	return &ruleDimensions[c.dimension].values[c.value]
}

func (c valueIndex) String() string {
	return ruleDimensions[c.dimension].dimension + "=" + c.definition().name
}

// allValueIndexes lists every value of every dimension, and valueIndexByName indexes them by "dimension=value".
var allValueIndexes, valueIndexByName = func() (all []valueIndex, named map[string]valueIndex) {
	named = map[string]valueIndex{}
	for d := range ruleDimensions {
		for v := range ruleDimensions[d].values {
			all, named[valueIndex{d, v}.String()] = append(all, valueIndex{d, v}), valueIndex{d, v}
		}
	}
	return all, named
}()

// serviceConfig describes a Service by selecting a value for each dimension: the value's index plus 1, or 0 if the dimension is unset and has its default.
type serviceConfig [len(ruleDimensions)]uint8

func (s serviceConfig) valueIndexFor(dimension int) valueIndex {
	return valueIndex{dimension, max(0, int(s[dimension])-1)}
}

func (s serviceConfig) has(name string) bool {
	c := valueIndexByName[name]
	return s.valueIndexFor(c.dimension) == c
}

// add returns s with each named "dimension=value" and its prerequisites. It returns false if a dimension already has another value.
func (s serviceConfig) add(names ...string) (serviceConfig, bool) {
	for _, name := range names {
		c, ok := valueIndexByName[name]
		if !ok {
			panic("unknown circumstance " + name)
		}
		if s[c.dimension] != 0 && s.valueIndexFor(c.dimension) != c {
			return s, false
		}
		s[c.dimension] = uint8(c.value + 1)
		if s, ok = s.add(c.definition().prerequisites...); !ok {
			return s, false
		}
	}
	return s, true
}

// replace changes one dimension, and resets the dimensions that required its old value.
func (s serviceConfig) replace(c valueIndex) serviceConfig {
	s[c.dimension] = uint8(c.value + 1)
	for d := range s {
		if slices.ContainsFunc(s.valueIndexFor(d).definition().prerequisites, func(name string) bool { return !s.has(name) }) {
			s[d] = 0
		}
	}
	return s
}

// beforeUpdate returns the configuration that the Service had before its update, or s if there is no update.
func (s serviceConfig) beforeUpdate() serviceConfig {
	earlier := s
	for d := range s {
		if was := s.valueIndexFor(d).definition().updatedFrom; was != "" {
			earlier = earlier.replace(valueIndexByName[was])
		}
	}
	return earlier
}

// buildState returns the Service and EndpointSlices that s describes. It returns false if they are invalid or not supported.
func (s serviceConfig) buildState(supported func([]spec.ID) bool) (scenario.State, bool) {
	d, ok := s.draft(supported)
	if d == nil {
		return scenario.State{}, false
	}
	return d.buildState(d.IPFamilies()), ok
}

func (s serviceConfig) draft(supported func([]spec.ID) bool) (*draft, bool) {
	d := &draft{Service: scenario.Service{Families: "4"}, node0Endpoint: readyEndpoint()}
	for i := range s {
		c := s.valueIndexFor(i).definition()
		if c.validIf != nil && !c.validIf(d) || len(c.neededRequirements) > 0 && !supported(c.neededRequirements) {
			return nil, false
		}
		if c.set != nil {
			c.set(d)
		}
	}
	for _, p := range d.Ports {
		d.slicePorts = append(d.slicePorts, scenario.SlicePort{Name: new(p.Name), Protocol: p.Protocol, Number: scenario.BackendPort})
	}
	return d, !d.ExternalLocal || d.Type != "" || supported(requirements(spec.ProxyExternalLocalClusterIPType))
}

// addSupported returns s with each named "dimension=value" that is supported and does not conflict with the earlier ones.
func (s serviceConfig) addSupported(supported func([]spec.ID) bool, names ...string) serviceConfig {
	for _, name := range names {
		next, fits := s.add(name)
		if _, ok := next.buildState(supported); ok && fits {
			s = next
		}
	}
	return s
}
