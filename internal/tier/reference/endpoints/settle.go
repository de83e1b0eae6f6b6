package endpoints

import (
	"slices"

	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/equality"
)

// plannedSlice pairs the existing state of a slice with its desired state. A new slice has no existing state (nil).
type plannedSlice struct{ existing, desired *discoveryv1.EndpointSlice }

// planSlices turns a controller's existing slices into the desired ones with few writes. Endpoints stay in their slices,
// and new ones fill free space. A slice that is no longer needed is reused if it has the right address type.
func (c *Changes) planSlices(existing []*discoveryv1.EndpointSlice, desired []*endpointGroup, f *sliceMetadata) {
	idle := slices.Clone(existing)
	unplaced := make([][]discoveryv1.Endpoint, len(desired))
	var planned []*plannedSlice
	for i, g := range desired {
		var kept []*plannedSlice
		kept, idle = g.claimExistingSlices(idle)
		unplaced[i] = g.fillFreeSpace(kept)
		planned = append(planned, kept...)
		if g.isPlaceholder && len(kept) == 0 {
			planned = append(planned, g.planNewOrReusedSlice(&idle, nil))
		}
	}
	for i, g := range desired { // a second pass, because the first had to determine which existing slices are free for reuse
		for endpoints := range slices.Chunk(unplaced[i], g.capacity) {
			planned = append(planned, g.planNewOrReusedSlice(&idle, endpoints))
		}
	}
	for _, s := range planned {
		f.applyTo(s.desired)
		switch {
		case s.existing == nil:
			c.Create = append(c.Create, s.desired)
		case !equality.Semantic.DeepEqual(s.existing, s.desired):
			c.Update = append(c.Update, s.desired)
		}
	}
	c.Delete = append(c.Delete, idle...)
}

// claimExistingSlices returns, in kept, the slices that have g's address type and ports, without the endpoints that are not in g. It
// returns the remaining slices in others, including any slice that became empty and that g does not need as a placeholder.
func (g *endpointGroup) claimExistingSlices(existing []*discoveryv1.EndpointSlice) (kept []*plannedSlice, others []*discoveryv1.EndpointSlice) {
	wanted := map[string]*discoveryv1.Endpoint{}
	for i := range g.endpoints {
		wanted[endpointKey(&g.endpoints[i])] = &g.endpoints[i]
	}
	for _, was := range existing {
		var endpoints []discoveryv1.Endpoint
		if was.AddressType == g.addressType && haveSamePorts(was.Ports, g.ports) {
			for i := range was.Endpoints {
				id := endpointKey(&was.Endpoints[i])
				if e := wanted[id]; e != nil && len(endpoints) < g.capacity {
					endpoints = append(endpoints, *e)
					delete(wanted, id)
				}
			}
			if len(endpoints) > 0 || g.isPlaceholder && len(kept) == 0 {
				is := was.DeepCopy()
				is.Endpoints = endpoints
				kept = append(kept, &plannedSlice{was, is})
				continue
			}
		}
		others = append(others, was)
	}
	return kept, others
}

// fillFreeSpace adds g's unplaced endpoints to the planned slices that have free space. It returns the endpoints that do not fit.
func (g *endpointGroup) fillFreeSpace(planned []*plannedSlice) (rest []discoveryv1.Endpoint) {
	placed := map[string]bool{}
	for _, s := range planned {
		for i := range s.desired.Endpoints {
			placed[endpointKey(&s.desired.Endpoints[i])] = true
		}
	}
	for i := range g.endpoints {
		e := g.endpoints[i]
		id := endpointKey(&e)
		if placed[id] {
			continue
		}
		placed[id] = true
		if k := slices.IndexFunc(planned, func(s *plannedSlice) bool { return len(s.desired.Endpoints) < g.capacity }); k >= 0 {
			planned[k].desired.Endpoints = append(planned[k].desired.Endpoints, e)
		} else {
			rest = append(rest, e)
		}
	}
	return rest
}

// planNewOrReusedSlice plans a slice of g with the given endpoints. If idle, the unneeded existing slices, has one of g's address type, it reuses that one.
func (g *endpointGroup) planNewOrReusedSlice(idle *[]*discoveryv1.EndpointSlice, endpoints []discoveryv1.Endpoint) *plannedSlice {
	s := &plannedSlice{desired: &discoveryv1.EndpointSlice{AddressType: g.addressType}}
	if i := slices.IndexFunc(*idle, func(e *discoveryv1.EndpointSlice) bool { return e.AddressType == g.addressType }); i >= 0 {
		s.existing, s.desired = (*idle)[i], (*idle)[i].DeepCopy()
		*idle = slices.Delete(*idle, i, i+1)
	}
	s.desired.Ports, s.desired.Endpoints = g.ports, endpoints
	return s
}
