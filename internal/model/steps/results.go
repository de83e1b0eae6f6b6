package steps

import (
	"fmt"
	"net/http"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

// Expectation is the result that a hand-written step expects for some traffic. See Traffic.Gets, Traffic.About and Traffic.Essential.
type Expectation struct {
	Result
	Requirement spec.ID
	Essential   bool
}

// Result is what a client must observe. With the zero value, package oracle computes the expected result from the documented rules.
type Result struct {
	Kind Kind
	// Pods identifies the backends that Kind refers to, by their Backend.Pod numbers.
	Pods []int
	// Status is the HTTP status of a health check.
	Status int
	// SourceKept and SourceChanged say whether the backend must see the client's IP or another. ChecksPort requires a response from the targetPort.
	SourceKept, SourceChanged, ChecksPort bool
}

// Kind is a kind of Result, named after its constructor.
type Kind string

// Each Kind is documented at the function or variable that has its string as a name, except KindHealth, which is for Healthy and Unhealthy.
const (
	KindAnyOf    Kind = "AnyOf"
	KindEachOf   Kind = "EachOf"
	KindEvenly   Kind = "Evenly"
	KindPinnedTo Kind = "PinnedTo"
	KindNoneOf   Kind = "NoneOf"
	KindNoAnswer Kind = "NoAnswer"
	KindRefused  Kind = "Refused"
	KindDropped  Kind = "Dropped"
	KindHealth   Kind = "Health"
)

// AnyOf means that every request is answered by one of these backends.
func AnyOf(backends ...Backend) Result {
	return Result{Kind: KindAnyOf, Pods: backendNumbers(backends)}
}

// EachOf is like AnyOf, but each of the backends must also respond at least once.
func EachOf(backends ...Backend) Result {
	return Result{Kind: KindEachOf, Pods: backendNumbers(backends)}
}

// Evenly is like AnyOf, but each of the backends must also get about the same share of the requests.
func Evenly(backends ...Backend) Result {
	return Result{Kind: KindEvenly, Pods: backendNumbers(backends)}
}

// PinnedTo means that all requests of a client go to the same backend, which is one of the given backends.
func PinnedTo(backends ...Backend) Result {
	return Result{Kind: KindPinnedTo, Pods: backendNumbers(backends)}
}

// NoneOf means that none of the given backends responds. Another pod may, because a released address can pass to another Service.
func NoneOf(backends ...Backend) Result {
	return Result{Kind: KindNoneOf, Pods: backendNumbers(backends)}
}

// Results without a backend. NoAnswer accepts both dropped and refused traffic. Healthy and Unhealthy are for traffic to HealthCheck.
var (
	NoAnswer  = Result{Kind: KindNoAnswer}
	Refused   = Result{Kind: KindRefused}
	Dropped   = Result{Kind: KindDropped}
	Healthy   = Result{Kind: KindHealth, Status: http.StatusOK}
	Unhealthy = Result{Kind: KindHealth, Status: http.StatusServiceUnavailable}
)

// WithSourceIP also requires that the backend sees the client's IP.
func (r Result) WithSourceIP() Result {
	r.SourceKept = true
	return r
}

// Masqueraded also requires that the backend sees a source IP other than the client's.
func (r Result) Masqueraded() Result {
	r.SourceChanged = true
	return r
}

// OnTargetPort also requires that the backend receives the request on the targetPort.
func (r Result) OnTargetPort() Result {
	r.ChecksPort = true
	return r
}

// Verify returns an error if a hand-written expected result contradicts the one that package oracle computes. This cross-checks both sources.
func (p *Plan) Verify() error {
	cluster := oracle.Cluster{Zones: [scenario.Nodes]string{"a", "b", "a"}}
	for index, probes := range p.Probes {
		for _, probe := range probes {
			if probe.From == scenario.FromBackend {
				probe.Node %= scenario.Nodes
			}
			out, specified := cluster.Expect(p.Scenario, index, probe.Probe)
			if probe.Unused != (Unused{}) {
				out, specified = oracle.Outcome{}, true
			}
			if specified && probe.Kind != "" && !probe.agreesWith(out.Behavior) {
				return fmt.Errorf("step %d: traffic %s expects %s, but the documented rules give %s", index+1, probe.Probe, probe.Result, resultOf(out.Behavior))
			}
		}
	}
	return nil
}

func (r Result) agreesWith(b oracle.Behavior) bool {
	var pods oracle.Set
	for _, pod := range r.Pods {
		pods |= 1 << pod
	}
	switch r.Kind {
	case KindHealth:
		return b.Health == r.Status
	case KindNoneOf:
		return b.Backends&pods == 0
	case KindEachOf, KindEvenly:
		if b.Affinity {
			return false
		}
	case KindPinnedTo:
		if !b.Affinity {
			return false
		}
	}
	return b.Backends == pods && !(r.SourceChanged && b.KeepsSource)
}

func resultOf(b oracle.Behavior) Result {
	r := Result{Kind: KindAnyOf, Status: b.Health, SourceKept: b.KeepsSource}
	for pod := range scenario.AllPods {
		if b.Backends.Has(pod) {
			r.Pods = append(r.Pods, pod)
		}
	}
	if b.Affinity {
		r.Kind = KindPinnedTo
	} else if b.Backends == 0 {
		r.Kind = KindNoAnswer
	}
	return r
}

// String formats the result like the Go expression that builds it, such as "AnyOf(A0, B1)", or as a health check's HTTP status. It omits ChecksPort and Declaration.
func (r Result) String() string {
	if r.Status != 0 {
		return fmt.Sprint("HTTP ", r.Status)
	}
	text, separator := string(r.Kind), "("
	for _, pod := range r.Pods {
		text, separator = fmt.Sprintf("%s%s%c%d", text, separator, "ABH"[pod/scenario.Nodes], pod%scenario.Nodes), ", "
	}
	if len(r.Pods) > 0 {
		text += ")"
	}
	if r.SourceKept {
		text += ".WithSourceIP()"
	} else if r.SourceChanged {
		text += ".Masqueraded()"
	}
	return text
}
