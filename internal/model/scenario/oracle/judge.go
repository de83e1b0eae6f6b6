package oracle

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
)

// Answer is the result of one request.
type Answer struct {
	// Backend is the number of the backend that answered, or -1. It saw the request on Port.
	Backend int
	Port    int32
	// SourceKept means that the backend saw the client's address.
	SourceKept bool
	// Status is the HTTP status code of a health check.
	Status int
	// Mishap means that what the client then did on the wire went wrong.
	Mishap bool
}

// Violation returns the requirement that the answers break, or "". A MUST comes first.
// Whether each backend answered is considered only if complete is set, because that takes many requests.
func (o *Outcome) Violation(answers []Answer, complete bool) spec.ID {
	var seen Set
	var misrouted, broken spec.ID
	usable := true // every request reached a backend that may answer
	for _, a := range answers {
		switch {
		case o.Health != 0:
			if a.Status != o.Health {
				broken = o.served
			}
			continue
		case a.Backend < 0 && o.Backends != 0:
			broken, usable = graver(broken, o.served), false
		case a.Backend < 0:
		case !o.Backends.Has(a.Backend):
			misrouted, usable = graver(misrouted, o.excluded[a.Backend]), false
		case a.Port != o.Port:
			broken = spec.ProxyTargetPortNumber
		case o.KeepsSource && !a.SourceKept:
			broken = graver(broken, o.source)
		}
		if a.Backend >= 0 {
			seen |= 1 << a.Backend
		}
	}
	uneven := o.Each && complete && seen != o.Backends && (o.preferred == 0 || seen != o.preferred)
	if broken = graver(misrouted, broken); usable && (o.Affinity && seen.Len() > 1 || uneven) {
		broken = graver(broken, o.spread)
	}
	if broken == "" && slices.ContainsFunc(answers, func(a Answer) bool { return a.Mishap }) {
		return o.wire
	}
	return o.blame(broken)
}

// graver returns the first of two broken requirements, unless only the second is a MUST. Either may be empty.
func graver(first, second spec.ID) spec.ID {
	if first == "" || second != "" && isMust(second) && !isMust(first) {
		return second
	}
	return first
}

// blame returns the premise in place of a broken requirement, unless that would make a MUST out of a SHOULD.
func (o *Outcome) blame(broken spec.ID) spec.ID {
	if broken == "" || o.Premise == "" || isMust(o.Premise) && !isMust(broken) {
		return broken
	}
	return o.Premise
}

func isMust(id spec.ID) bool { return spec.Default().Get(id).Level == spec.Must }

// Requirements lists all that Violation and Moved can return, and all that the outcome rests on.
func (o *Outcome) Requirements() []spec.ID {
	ids := append([]spec.ID{o.Premise, o.needs, o.served, o.spread, o.source, o.wire, o.Session.broken}, o.excluded[:]...)
	if o.Port != 0 {
		ids = append(ids, spec.ProxyTargetPortNumber)
	}
	slices.Sort(ids)
	return slices.DeleteFunc(slices.Compact(ids), func(id spec.ID) bool { return id == "" })
}
