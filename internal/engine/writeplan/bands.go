package writeplan

import (
	"context"
	"math/big"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/invariant"
	"github.com/service-conformance/conformance/internal/engine/ranges"
	"github.com/service-conformance/conformance/internal/model/writes"
	"github.com/service-conformance/conformance/internal/model/writes/plan"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// nearlyFullFreeCount is how many values stay free when the upper (dynamic) band of a range is nearly full. With so few, a server that ignores the
// bands usually picks from the lower (static) band. Yet a server that is slow to notice releases still finds a free value.
const nearlyFullFreeCount = 6

// Bands returns the body of a check that fills and empties a small Service CIDR or node port range. At each fill level, every type of dynamic request
// must get a value from the upper band, or from the lower (static) band only if the upper is full. The check needs exclusive use of the control plane.
func Bands(which plan.Pool) check.Body {
	return func(ctx context.Context, cp *check.ControlPlane) {
		p := newAllocationRange(ctx, cp, which)
		edges := slices.Concat(p.upper[:nearlyFullFreeCount/2], p.upper[len(p.upper)-nearlyFullFreeCount/2:])
		p.occupy(ctx, slices.Concat(p.upper[nearlyFullFreeCount/2:len(p.upper)-nearlyFullFreeCount/2], p.lower[1:2]))
		p.expectAllocations(ctx, p.upperFirstID, "while the upper band was nearly full", p.upper, plan.Update, plan.MergePatch, plan.Apply)
		p.occupy(ctx, edges)
		p.expectAllocations(ctx, p.lowerAfterUpperID, "while the upper band was full", p.lower, plan.Update)
		p.release(ctx, edges)
		p.expectAllocations(ctx, p.upperFirstID, "after the upper band was full, and some of its values were released", p.upper, plan.Update)
		p.occupy(ctx, slices.Concat(edges, p.lower))
		p.expectAllocations(ctx, p.exhaustedID, "while the range was exhausted", nil, plan.MergePatch)
		p.release(ctx, slices.Concat(p.upper[1:1+nearlyFullFreeCount], p.lower))
		p.expectAllocations(ctx, p.upperFirstID, "after the range was exhausted, and values of both bands were released", p.upper, plan.Replace, plan.StrategicPatch, plan.JSONPatch)
	}
}

// allocationRange is a Service CIDR or node port range that the check fills, with one Service for each value.
type allocationRange struct {
	*experimentRun
	dynamicAllocationCases                       []plan.Case
	lower, upper                                 []writes.Value
	upperFirstID, lowerAfterUpperID, exhaustedID spec.ID
	serviceNameByValue                           map[writes.Value]string
	// valuesHeldAtStart holds the values that unrelated Services had when the check started.
	valuesHeldAtStart map[writes.Value]bool
}

func newAllocationRange(ctx context.Context, cp *check.ControlPlane, which plan.Pool) *allocationRange {
	p := &allocationRange{experimentRun: &experimentRun{runner: newRunner(cp)}, serviceNameByValue: map[writes.Value]string{}}
	p.dynamicAllocationCases = slices.DeleteFunc(plan.WaysToAllocate(which), func(c plan.Case) bool { return !p.supports(c) })
	var all []writes.Value
	var offset int
	if first, last := cp.NodePorts(); which == plan.NodePortRange {
		p.upperFirstID, p.lowerAfterUpperID, p.exhaustedID = spec.AllocNodePortUpperBandFirst, spec.AllocNodePortLowerBandAfterUpper, spec.AllocNodePortExhaustedRefused
		for port := first; port <= last; port++ {
			all = append(all, writes.Value{Port: int32(port)})
		}
		offset = check.NodePortBand(first, last)
	} else {
		p.upperFirstID, p.lowerAfterUpperID, p.exhaustedID = spec.AllocUpperBandFirst, spec.AllocLowerBandAfterUpper, spec.AllocExhaustedRefused
		b := check.BandsOf(cp.CIDRs()[which])
		for i := range b.Usable.Int64() {
			all = append(all, writes.Value{IP: check.AddressPlus(b.First, big.NewInt(i))})
		}
		offset = b.Offset
	}
	p.valuesHeldAtStart = valuesInUse(ctx, cp)
	free := func(values []writes.Value) []writes.Value {
		return slices.DeleteFunc(slices.Clone(values), func(v writes.Value) bool { return p.valuesHeldAtStart[v] })
	}
	p.lower, p.upper = free(all[:offset]), free(all[offset:])
	if min(len(p.lower), len(p.upper)) <= nearlyFullFreeCount {
		check.LeaveUnjudged(check.ByFreeRange, "other Services hold most of the range with %s", all[0])
	}
	return p
}

// occupy creates a Service for each given cluster IP or node port. Rejections are ignored, because a refused value has leaked and is unavailable anyway.
func (p *allocationRange) occupy(ctx context.Context, values []writes.Value) {
	for _, v := range values {
		if p.serviceNameByValue[v] != "" {
			continue
		}
		requestCase, name := plan.WaysToRequest(v, p.cp.PrimaryFamily())[0], p.cp.Name("filler")
		a := p.sendAllocatingCase(ctx, requestCase, p.envRequesting(ctx, v), func(s *corev1.Service) { s.Name = name })
		p.createdServices = nil
		if slices.Contains(writes.Held(a.Service), v) {
			p.serviceNameByValue[v] = name
		} else if a.Accepted() {
			p.cp.Delete(ctx, name)
		}
	}
}

func (p *allocationRange) release(ctx context.Context, values []writes.Value) {
	for _, v := range values {
		if name := p.serviceNameByValue[v]; name != "" {
			p.cp.Delete(ctx, name)
			delete(p.serviceNameByValue, v)
		}
	}
}

// expectAllocations makes the server allocate with every kind of request and verb. It expects values from the given band, or rejections if band is nil.
func (p *allocationRange) expectAllocations(ctx context.Context, id spec.ID, state string, band []writes.Value, verbs ...plan.Verb) {
	check.Deciding(func() {
		if band != nil {
			p.awaitReleases(ctx, band)
		}
		for _, requestCase := range p.dynamicAllocationCases {
			for _, verb := range verbs {
				if requestCase.Verb != plan.Create {
					requestCase.Verb = verb
				}
				if p.supports(requestCase) && !p.testAllocation(ctx, requestCase, id, state, band) {
					return
				}
			}
		}
	}, id)
}

// awaitReleases waits until a dynamic allocation gets an IP or port from the given band, which shows that the server has noticed the latest releases.
func (p *allocationRange) awaitReleases(ctx context.Context, band []writes.Value) {
	limit := check.Bounded(ranges.ReuseLag)
	if p.cp.Simulated() {
		limit /= 100
	}
	timedOut := check.BeginWait()
	err := wait.PollUntilContextTimeout(ctx, limit/10, limit, true, func(context.Context) (settled bool, _ error) {
		p.cp.Invariants().Trial(func() {
			_, values := p.allocateOnce(ctx, p.dynamicAllocationCases[0])
			settled = len(values) > 0 && slices.Contains(band, values[0])
		})
		return settled, nil
	})
	if err != nil { // the caller reports the wrong band
		timedOut("dynamic allocation did not notice released values")
	}
}

// allocateOnce sends a request, deletes its Service again, and returns the response and the Service's values of p's kind (node port, IPv4 or IPv6).
func (p *allocationRange) allocateOnce(ctx context.Context, requestCase plan.Case) (check.Response, []writes.Value) {
	a := p.sendAllocatingCase(ctx, requestCase, p.freeValueSource.env(ctx, false), func(s *corev1.Service) { s.Name = p.cp.Name("dynamic") })
	p.cleanUp(ctx)
	return a, slices.DeleteFunc(writes.Held(a.Service), func(v writes.Value) bool { return v.IP.BitLen() != p.upper[0].IP.BitLen() })
}

// testAllocation tests one kind of dynamic allocation, and reports whether to continue with the other kinds. If a value from the band is expected, a
// wrong result counts only if explicit requests show that the band has room, and if it recurs after the server has had time to notice releases.
func (p *allocationRange) testAllocation(ctx context.Context, requestCase plan.Case, id spec.ID, state string, band []writes.Value) bool {
	seen := 0
	for try := 0; try == 0 || seen == 1 && try <= check.TrialsUntil(0.5); try++ {
		wrong := false
		found := p.cp.Invariants().Trial(func() { wrong = p.allocatesWrongly(ctx, requestCase, id, state, band) })
		if wrong && band != nil && !p.hasRoom(ctx, band) {
			check.InPart("the API server leaked or refused values that the check needed", id)
			return false
		}
		if wrong {
			seen++
		}
		for _, v := range found {
			if v.Breaks[0] != id || seen > 1 || band == nil {
				p.report(p.experimentRun, v)
			}
		}
		if wrong && band != nil && seen == 1 {
			p.awaitReleases(ctx, band)
		}
	}
	check.Asserted()
	return seen < 2
}

func (p *allocationRange) allocatesWrongly(ctx context.Context, requestCase plan.Case, id spec.ID, state string, band []writes.Value) bool {
	a, values := p.allocateOnce(ctx, requestCase)
	v := invariant.Violation{Breaks: ids(id), Subject: "a dynamic allocation " + state, Expected: "the request to be rejected"}
	if band != nil {
		v.Expected = "a value of the " + map[bool]string{true: "upper", false: "lower"}[id == p.upperFirstID] + " band, which has free ones"
	}
	if !a.Accepted() {
		// Ignore a rejection that is not about a full range, because other generated checks report it.
		if band == nil || id == p.upperFirstID || !isAllocationError(a) {
			return false
		}
		p.cp.Violated(a, v)
		return true
	}
	for _, value := range values {
		v.Observed, v.Kind = value.String(), bug.WrongValue
		switch {
		case p.serviceNameByValue[value] != "" || p.valuesHeldAtStart[value]:
			v.Breaks = ids(spec.AllocDynamicFree, spec.AllocUnique)
			v.Observed += ", which another Service holds"
			if value.Port != 0 {
				v.Breaks = ids(spec.APINodePortInUse, spec.APINodePortAssigned)
			}
		case slices.Contains(band, value), id != p.upperFirstID && (slices.Contains(p.upper, value) || slices.Contains(p.lower, value)): // accept it: the value is in the expected band, or had leaked and has been repaired since
			continue
		case !slices.Contains(p.lower, value):
			v.Breaks = ids(spec.AllocDynamicInRange, spec.AllocDynamicNotNetworkOrBroadcast, spec.AllocDynamicFree)
			if value.Port != 0 {
				v.Breaks = ids(spec.APINodePortAssigned)
			}
		default:
			v.Observed += ", in the lower band"
		}
		p.cp.Violated(a, v)
		return true
	}
	return false
}

// hasRoom reports whether the given band has enough free values for any single request. It tests this by requesting values explicitly.
func (p *allocationRange) hasRoom(ctx context.Context, band []writes.Value) bool {
	const maxValuesPerRequest = 3
	accepted := 0
	p.cp.Invariants().Trial(func() {
		for _, v := range band {
			if p.serviceNameByValue[v] == "" && accepted < maxValuesPerRequest {
				p.occupy(ctx, []writes.Value{v})
				if p.serviceNameByValue[v] != "" {
					accepted++
				}
				p.release(ctx, []writes.Value{v})
			}
		}
	})
	return accepted == maxValuesPerRequest
}
