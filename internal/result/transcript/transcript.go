// Package transcript records what a failed check did: its API requests, Pods and probes, with their results. Start with
// Transcript. Reports store it, and package reproducer turns it into a script.
package transcript

import (
	"net/http"
	"strings"
)

// Transcript is what a check did until it failed.
type Transcript struct {
	// Obstacle explains why no script can repeat the check. If it is set, Steps is empty.
	Obstacle string `json:"obstacle,omitempty"`
	// ServiceCIDRs and NodePorts are the ranges of the cluster.
	ServiceCIDRs []string `json:"serviceCIDRs,omitempty"`
	NodePorts    string   `json:"nodePorts,omitempty"`
	// Needs states how closely another cluster must match this one to repeat the check.
	Needs Needs `json:"needs,omitempty"`
	// Versions are constraints on the Kubernetes version, all of which must hold.
	Versions []string `json:"versions,omitempty"`
	// Disruptive says that the check could affect other workloads.
	Disruptive bool     `json:"disruptive,omitempty"`
	Namespaces []string `json:"namespaces,omitempty"`
	// Nodes is empty unless the check sends traffic.
	Nodes []Node `json:"nodes,omitempty"`
	Steps []Step `json:"steps,omitempty"`
}

// Needs says how closely a cluster must match the original one to run a reproduction script. Each value implies the earlier ones.
type Needs string

// The values of Needs: any cluster, the same IP families, the same Service CIDRs and node port range, or those ranges with no other Services.
const (
	AnyCluster   Needs = ""
	SameFamilies Needs = "families"
	SameRanges   Needs = "ranges"
	EmptyRanges  Needs = "empty ranges"
)

// Node is a node with its addresses, the primary family first.
type Node struct {
	Name      string   `json:"name"`
	Addresses []string `json:"addresses,omitempty"`
}

// Step is one of: a request, an action on a pod, a set of probes, or a pause.
type Step struct {
	Request  *Request  `json:"request,omitempty"`
	Response *Response `json:"response,omitempty"`
	// Expected is set on the request whose response a Gomega matcher rejected. A correct response meets all conditions.
	Expected []Condition `json:"expected,omitempty"`
	// Concurrent is set if the request overlapped with another.
	Concurrent bool `json:"concurrent,omitempty"`

	Pod *Pod `json:"pod,omitempty"`

	// What describes the change that Probes observe, such as "the Service is created".
	What   string  `json:"what,omitempty"`
	Probes []Probe `json:"probes,omitempty"`

	// Seconds is the timeout for retrying the request or the probes, or the length of the pause.
	Seconds int `json:"seconds,omitempty"`
}

// Request is an API request. Typed objects are in JSON, even if they were sent as protobuf.
type Request struct {
	Method      string `json:"method"`
	Target      string `json:"target"`
	ContentType string `json:"contentType,omitempty"`
	// Accept is empty for JSON.
	Accept string `json:"accept,omitempty"`
	Body   string `json:"body,omitempty"`
}

// Path is the target without its query.
func (r *Request) Path() string {
	path, _, _ := strings.Cut(r.Target, "?")
	return path
}

// Writes reports whether the request is meant to change something.
func (r *Request) Writes() bool {
	return r.Method != http.MethodGet && !strings.Contains(r.Target, "dryRun=All")
}

// Response is the API server's response to a Request.
type Response struct {
	Code      int      `json:"code"`
	MediaType string   `json:"mediaType,omitempty"`
	Warnings  []string `json:"warnings,omitempty"`
	// Body is the JSON body, as reduced by Keep.
	Body string `json:"body,omitempty"`
	// Abridged is set if Body is empty or reduced to the fields that the server may have chosen, such as the cluster IP.
	Abridged bool `json:"abridged,omitempty"`
}

// Accepted reports whether the request succeeded.
func (r *Response) Accepted() bool { return r.Code/100 == 2 }

// Condition is a statement about a response.
type Condition struct {
	// Subject is Status, MediaType, Warnings, or a JSONPath into the body, which starts with a dot.
	Subject  string   `json:"subject"`
	Operator Operator `json:"operator"`
	Value    string   `json:"value"`
}

// The values of Condition.Subject that refer to the status line or a header instead of the body.
const (
	Status    = "status"
	MediaType = "media-type"
	Warnings  = "warnings"
)

// Operator compares a subject with a value. Patterns are extended regular expressions.
type Operator string

// The operators.
const (
	Is           Operator = "is"
	IsNot        Operator = "is-not"
	Matches      Operator = "matches"
	DoesNotMatch Operator = "does-not-match"
)

// Not returns the opposite condition.
func (c Condition) Not() Condition {
	c.Operator = map[Operator]Operator{Is: IsNot, IsNot: Is, Matches: DoesNotMatch, DoesNotMatch: Matches}[c.Operator]
	return c
}

// Pod is an action on a pod. The fields after Name are set only if Action is Start.
type Pod struct {
	Action      Action            `json:"action"`
	Name        string            `json:"name"`
	Node        string            `json:"node,omitempty"`
	Labels      map[string]string `json:"labels,omitempty"`
	Ports       []Port            `json:"ports,omitempty"`
	Addresses   []string          `json:"addresses,omitempty"`
	Unready     bool              `json:"unready,omitempty"`
	HostNetwork bool              `json:"hostNetwork,omitempty"`
}

// Action is what happens to a pod.
type Action string

// The actions. A terminating pod goes on answering, and a killed one stops answering but stays ready.
const (
	Start     Action = "start"
	Ready     Action = "ready"
	Unready   Action = "unready"
	Terminate Action = "terminate"
	Kill      Action = "kill"
	Remove    Action = "remove"
)

// Port is a container port.
type Port struct {
	Name     string `json:"name,omitempty"`
	Protocol string `json:"protocol"`
	Number   int    `json:"containerPort"`
}

// Probe is a series of TCP connections from a pod, or from the host network of a node.
//
// An outcome is "refused", "unreachable", "dropped", or "POD:PORT" for an answer. Where the source address that the
// backend sees matters, "POD:PORT:preserved" and "POD:PORT:translated" say whether it is the client's own.
type Probe struct {
	Pod   string `json:"pod,omitempty"`
	Node  string `json:"node,omitempty"`
	To    string `json:"to"`
	Count int    `json:"count"`
	// Allowed are the outcomes that a correct implementation may produce.
	Allowed []string `json:"allowed"`
	// Spread says whether every allowed pod must answer, or the same pod each time.
	Spread Spread `json:"spread,omitempty"`
	// Failed is set if the probe is why the check failed, and Answered if a pod answered every connection.
	Failed   bool `json:"failed,omitempty"`
	Answered bool `json:"answered,omitempty"`
}

// Spread is how connections must be distributed over the allowed outcomes.
type Spread string

// The distributions. The empty value allows any distribution.
const (
	EachPod Spread = "each"
	OnePod  Spread = "one"
)
