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
	// Nodes is empty unless the check sends traffic. ExternalClient holds the addresses of the external client, if they are known.
	Nodes          []Node   `json:"nodes,omitempty"`
	ExternalClient []string `json:"externalClient,omitempty"`
	// Intermittent says that the failure did not show every time. Affinity says that it may depend on the pod that a client is pinned to.
	Intermittent bool   `json:"intermittent,omitempty"`
	Affinity     bool   `json:"affinity,omitempty"`
	Steps        []Step `json:"steps,omitempty"`
}

// Impossible returns the transcript of a failure that no script can repeat.
func Impossible(reason string) *Transcript { return &Transcript{Obstacle: reason} }

// Repeatable reports whether t exists and has no obstacle.
func (t *Transcript) Repeatable() bool { return t != nil && t.Obstacle == "" }

// Effort ranks the transcripts of one bug: the fewer steps, and the less is left to chance, the lower it is.
func (t *Transcript) Effort() int {
	effort := len(t.Steps)
	for _, s := range t.Steps {
		effort += len(s.Probes) * 2
	}
	if t.Affinity {
		effort += 10
	}
	if t.Intermittent {
		effort += 1000
	}
	return effort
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
	// Zone is set only if the failure may depend on it.
	Zone string `json:"zone,omitempty"`
}

// Step is one of: a request, an action on a pod, a wait for the proxies with at most one probe, or a pause.
type Step struct {
	Request  *Request  `json:"request,omitempty"`
	Response *Response `json:"response,omitempty"`
	// Expected is set on the request whose response a Gomega matcher rejected. A correct response meets all conditions.
	Expected []Condition `json:"expected,omitempty"`
	// Concurrent is set if the request overlapped with another.
	Concurrent bool `json:"concurrent,omitempty"`

	Pod *Pod `json:"pod,omitempty"`

	// What describes the change that the proxies have to apply, such as "the Service is created".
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

// Probe is a series of connections or datagrams from a pod, from the host network of a node, or from outside through a gateway node.
//
// An outcome is "refused", "unreachable", "dropped", "reset", "http-STATUS", "other" for a response from something else, or "POD:PORT". Where
// the source address that the backend sees matters, "POD:PORT:preserved" and "POD:PORT:translated" say whether it is the client's own.
type Probe struct {
	Pod     string `json:"pod,omitempty"`
	Node    string `json:"node,omitempty"`
	Gateway string `json:"gateway,omitempty"`
	To      string `json:"to"`
	Count   int    `json:"count"`
	// These have the meaning that they have in candidate.Probe.
	Protocol    string `json:"protocol,omitempty"`
	Path        string `json:"path,omitempty"`
	SourcePort  int    `json:"sourcePort,omitempty"`
	Connection  string `json:"connection,omitempty"`
	Unconnected bool   `json:"unconnected,omitempty"`

	// Failed marks the last probe, which is why the check failed. Allowed are the outcomes that a correct implementation may give it.
	Failed  bool     `json:"failed,omitempty"`
	Allowed []string `json:"allowed"`
	Spread  Spread   `json:"spread,omitempty"`
	// Timeout is the session affinity timeout in seconds, if Spread is about it.
	Timeout int `json:"timeout,omitempty"`

	// Answered says that an earlier probe got responses. If Pinned is set, what follows holds only for a client that reached this pod.
	Answered bool   `json:"answered,omitempty"`
	Pinned   string `json:"pinned,omitempty"`
}

// Spread is how connections must be distributed over the allowed outcomes.
type Spread string

// The distributions: every allowed pod answers, or always the same, or the same within the affinity timeout, or another after it. The empty
// value allows any distribution.
const (
	EachPod        Spread = "each"
	OnePod         Spread = "one"
	SessionLasts   Spread = "lasts"
	SessionExpires Spread = "expires"
)

// Matching returns the condition that the subject matches a regular expression.
func Matching(subject, pattern string) Condition {
	return Condition{Subject: subject, Operator: Matches, Value: pattern}
}
