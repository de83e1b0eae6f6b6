// Package bug identifies a bug by what triggers it and what goes wrong, whichever check saw it. Known deviations, baselines, the summary
// and the comparison of reports share this identity. Start with Facts, which describe one probe or request (a case), and Pattern, which matches them.
package bug

import (
	"slices"
	"strconv"

	"github.com/service-conformance/conformance/framework/spec"
)

// Facts describe a case as data, without messages, object names or anything else that differs between runs.
type Facts struct {
	// When holds the settings of the Service and the request in this case.
	When Settings `json:"when,omitempty"`
	// From and To are the kinds of client and destination of traffic.
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
	// Request is the verb of an API request, or the type of a DNS query.
	Request string `json:"request,omitempty"`
	// Field is the API field that is wrong, without list indexes. Value is the field's value, unless it differs between runs.
	Field string `json:"field,omitempty"`
	Value string `json:"value,omitempty"`
	// Observed is the kind of wrong result. It is empty for a case that passed.
	Observed string `json:"observed,omitempty"`
	// Breaks is the requirement that the case breaks, if known, regardless of which requirement its check tests.
	Breaks spec.ID `json:"breaks,omitempty"`
	// Invariant marks the violation of a rule that is watched during all checks. Which check sees it depends on their order.
	Invariant bool `json:"invariant,omitempty"`
}

// The kinds of wrong result of traffic.
const (
	NoAnswer            = "no-answer" // a response was expected, but the traffic was dropped or refused
	Refused             = "refused"   // the traffic was refused, but a drop was expected
	Dropped             = "dropped"   // the traffic was dropped, but a refusal was expected
	BrokenConnection    = "broken-connection"
	NonEndpoint         = "answered-by-non-endpoint"
	RemoteEndpoint      = "answered-by-remote-endpoint"
	UnreadyEndpoint     = "answered-by-unready-endpoint"
	TerminatingEndpoint = "answered-by-terminating-endpoint"
	WrongEndpoint       = "answered-by-wrong-endpoint"
	PreviousService     = "answered-by-previous-service" // the address moved to another Service, but its former Service answered
	Answered            = "answered"                     // a usable endpoint answered, but no answer was expected
	AffinityLost        = "affinity-lost"
	AffinityKept        = "affinity-kept"
	Unbalanced          = "unbalanced"
	WrongPort           = "wrong-port"
	WrongSource         = "wrong-source-ip"
)

// These kinds of wrong result are not specific to traffic. The function Status returns the kind for an unexpected HTTP status code.
const (
	Accepted   = "accepted"
	Missing    = "missing"
	Unexpected = "unexpected"
	TooHigh    = "too-high"
	TooLow     = "too-low"
	WrongValue = "wrong-value"
	NXDomain   = "nxdomain"
	Duplicate  = "allocated-twice"
	Leaked     = "leaked"
	// AlwaysReleasedTwice means that the server releases an IP or node port twice even without concurrent requests.
	AlwaysReleasedTwice = "always-released-twice"
	Crash               = "crash"
)

// Status returns the kind of wrong result for an unexpected HTTP status code.
func Status(code int) string { return "http-" + strconv.Itoa(code) }

// The valid values of the fields of Facts. Users' files depend on them, so never rename or remove one.
var (
	validClients      = []string{"pod", "node", "external"}
	validDestinations = []string{"clusterIP", "nodePort", "externalIP", "loadBalancerIP", "healthCheckNodePort", "nodeIP", "podIP"}
	validRequests     = []string{"create", "update", "patch", "apply", "delete", "get", "A", "AAAA", "CNAME", "PTR", "SRV", "TXT"}
	validResults      = []string{
		NoAnswer, Refused, Dropped, BrokenConnection, NonEndpoint, RemoteEndpoint, UnreadyEndpoint, TerminatingEndpoint, WrongEndpoint, Answered,
		PreviousService, AffinityLost, AffinityKept, Unbalanced, WrongPort, WrongSource,
		Accepted, Missing, Unexpected, TooHigh, TooLow, WrongValue, NXDomain, Duplicate, Leaked, AlwaysReleasedTwice, Crash,
	}
)

// Clients returns the kinds of client.
func Clients() []string { return slices.Clone(validClients) }

// Evident returns the requirement that a failed traffic case clearly violates, based only on the case's facts. It returns "" if there is none.
func (f Facts) Evident() spec.ID {
	internal, drops := f.To == "clusterIP", f.When.Get("localEndpoints") == "none"
	switch remote := f.Observed == RemoteEndpoint; {
	case remote && internal && drops:
		return spec.ProxyInternalLocalDrops
	case remote && internal:
		return spec.ProxyInternalLocalNodeEndpoints
	case remote && drops:
		return spec.ProxyExternalLocalDrops
	case remote:
		return spec.ProxyExternalLocalNodeEndpoints
	case f.Observed == WrongSource && !internal && f.When.Get("externalTrafficPolicy") == "Local":
		return spec.ProxyExternalLocalClientAddress
	case (f.Observed == NoAnswer || f.Observed == NonEndpoint) && f.To == "healthCheckNodePort":
		return spec.ProxyHealthCheckLocalEndpoints
	case f.Observed == NonEndpoint && f.When.Get("deleted") == "true":
		return spec.ProxyServiceRemoved
	case f.Observed == NonEndpoint && f.When.Get("sessionAffinity") == "ClientIP" && f.When.Get("endpointsChanged") == "true":
		return spec.ProxyAffinityBackendLost
	}
	return requirementByResult[f.Observed]
}

var requirementByResult = map[string]spec.ID{
	AffinityLost: spec.ProxyAffinityClientIP, AffinityKept: spec.ProxyAffinityTimeout,
	UnreadyEndpoint: spec.ProxyUnreadyEndpointAvoided, TerminatingEndpoint: spec.ProxyTerminatingAvoided,
}

// Add appends f to the list, unless the list already contains it.
func Add(list []Facts, f Facts) []Facts {
	if slices.Contains(list, f) {
		return list
	}
	return append(list, f)
}

// Level returns the rank of a requirement's level: 0 for MAY, 1 for SHOULD, 2 for MUST, and -1 for any other level or an unknown ID.
func Level(id spec.ID) int {
	if q := spec.Default().Get(id); q != nil {
		return slices.Index([]spec.Level{spec.May, spec.Should, spec.Must}, q.Level)
	}
	return -1
}

// Same reports whether a check should report a later failure as part of its first failure. That is so if both violate the same requirement, or if the
// check found a common cause (linked) and the first requirement's level is at least as high as the later requirement's.
func Same(first, later spec.ID, linked bool) bool {
	return first == later || linked && Level(first) >= Level(later)
}
