package oracle

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// Records is the answer to a DNS query. The zero value means that there are no records.
type Records struct {
	// ClusterIP means that the answer is the Service's cluster IP of the queried family. Backends are the pods whose IPs are in the answer.
	ClusterIP bool
	Backends  Set
	// Port is the port of the SRV record.
	Port int32
	// Target is the target of the CNAME record.
	Target string
}

// Resolve returns the expected answer to a DNS query, or false for a query that this package does not model, such as a reverse lookup.
func Resolve(state *scenario.State, q scenario.Question) (Records, bool) {
	v := state.Service(q.Service)
	family := map[candidate.RecordType]int{candidate.A: 4, candidate.AAAA: 6}[q.Type]
	switch {
	case q.Of != scenario.OfName:
		return Records{}, false
	case v == nil:
		return Records{}, true
	case q.Type == candidate.CNAME:
		return Records{Target: v.Target}, q.Below == ""
	case q.Type == candidate.SRV && v.HasClusterIP():
		for _, port := range v.Ports {
			if q.Below == fmt.Sprintf("_%s._%s", port.Name, strings.ToLower(string(port.Protocol))) {
				return Records{Port: port.Number}, true
			}
		}
		return Records{}, true
	case family != 0 && v.HasClusterIP():
		return Records{ClusterIP: slices.Contains(v.IPFamilies(), family)}, q.Below == ""
	case family != 0 && v.Kind == scenario.Headless:
		return Records{Backends: readyBackends(state, v, family, q.Below)}, slices.Contains(v.IPFamilies(), family)
	}
	return Records{}, false
}

// readyBackends returns the ready backends of a headless Service. If hostname is set, it returns only those with that hostname.
func readyBackends(state *scenario.State, v *scenario.Service, family int, hostname string) (set Set) {
	for b := range scenario.AllPods {
		if hostname == "" && v.Selector.Selects(b) && (b != scenario.UnreadyBackend || v.PublishNotReady) {
			set |= 1 << b
		}
	}
	for _, slice := range state.Slices {
		for _, e := range slice.Endpoints {
			if slice.Service == v.ID && slice.Family == family && isReady(&e) && (hostname == "" || hostname == e.Hostname) {
				set |= 1 << e.Pod
			}
		}
	}
	return set
}

// Answers yields the last state's DNS queries and expected records. It omits queries with no record in any of states, so that no empty answer is cached.
func Answers(states []scenario.State) iter.Seq2[scenario.Question, Records] {
	return func(yield func(scenario.Question, Records) bool) {
		last := &states[len(states)-1]
		for _, q := range last.Questions {
			answered := func(state scenario.State) bool {
				records, known := Resolve(&state, q)
				return known && records != Records{}
			}
			if records, known := Resolve(last, q); known && slices.ContainsFunc(states, answered) && !yield(q, records) {
				return
			}
		}
	}
}
