package oracle

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
)

// Answer is the result of one request.
type Answer struct {
	// Backend is the number of the backend that responded, or -1 if none did. Port is the port on which it received the request.
	Backend int
	Port    int32
	// SourceKept means that the backend saw the client's address.
	SourceKept bool
	// Status is the HTTP status code of a health check.
	Status int
	// Mishap means that the probe's packet-level test (Probe.Wire) failed.
	Mishap bool
}

// Violation returns the requirement that the answers violate, preferring a MUST, or "". It requires a response from every expected backend only if
// the parameter complete is true, because reaching every backend takes many requests.
func (o *Outcome) Violation(answers []Answer, complete bool) spec.ID {
	var seen Set
	var misrouted, broken spec.ID
	usable := true // every request reached a backend that may answer
	for _, a := range answers {
		switch {
		case o.Health != 0:
			if a.Status != o.Health {
				broken = o.noResponseRequirement
			}
			continue
		case a.Status != 0 && o.closedPortRequirement != "":
			broken = o.closedPortRequirement
		case a.Backend < 0 && o.Backends != 0:
			broken, usable = moreSevereRequirement(broken, o.noResponseRequirement), false
		case a.Backend < 0:
		case !o.Backends.Has(a.Backend):
			misrouted, usable = moreSevereRequirement(misrouted, o.exclusionRequirements[a.Backend]), false
		case a.Port != o.Port:
			broken = spec.ProxyTargetPortNumber
		case o.KeepsSource && !a.SourceKept:
			broken = moreSevereRequirement(broken, o.sourceIPRequirement)
		}
		if a.Backend >= 0 {
			seen |= 1 << a.Backend
		}
	}
	uneven := o.Each && complete && seen != o.Backends && (o.preferredBackends == 0 || seen != o.preferredBackends)
	broken = moreSevereRequirement(misrouted, broken)
	if usable && (o.Affinity && seen.Len() > 1 || uneven) {
		broken = moreSevereRequirement(broken, o.spreadRequirement)
	}
	if broken == "" && slices.ContainsFunc(answers, func(a Answer) bool { return a.Mishap }) {
		return o.packetTestRequirement
	}
	return o.requirementToReport(broken)
}

// moreSevereRequirement returns the first of two broken requirements, unless only the second is a MUST. Either may be empty.
func moreSevereRequirement(first, second spec.ID) spec.ID {
	if first == "" || second != "" && isMust(second) && !isMust(first) {
		return second
	}
	return first
}

// requirementToReport returns o.Premise, the requirement that the whole outcome depends on, in place of broken, unless that turns a SHOULD into a MUST.
func (o *Outcome) requirementToReport(broken spec.ID) spec.ID {
	if broken == "" || o.Premise == "" || isMust(o.Premise) && !isMust(broken) {
		return broken
	}
	return o.Premise
}

func isMust(id spec.ID) bool { return spec.Default().Get(id).Level == spec.Must }

// Requirements lists every requirement that Violation and Moved can return, or that the outcome depends on.
func (o *Outcome) Requirements() []spec.ID {
	ids := append([]spec.ID{o.Premise, o.extraRequirement, o.noResponseRequirement, o.spreadRequirement, o.sourceIPRequirement, o.packetTestRequirement, o.Session.stayRequirement}, o.exclusionRequirements[:]...)
	if o.Port != 0 {
		ids = append(ids, spec.ProxyTargetPortNumber)
	}
	slices.Sort(ids)
	return slices.DeleteFunc(slices.Compact(ids), func(id spec.ID) bool { return id == "" })
}
