package verdict

import (
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// Case is one probe, request or value that a failed assertion checked, with the expected and observed results.
type Case struct {
	// Met marks a case that passed. Passed cases are kept for comparison with the failed cases.
	Met bool `json:"met,omitempty"`
	// Step is what the check had just done, or was waiting for.
	Step string `json:"step,omitempty"`
	// Waited is how many seconds the assertion waited for the case to hold. Unstable is set if it held at times, or when it was repeated.
	Waited   float64 `json:"waited,omitempty"`
	Unstable bool    `json:"unstable,omitempty"`
	// Subject is what the assertion looked at, such as "spec.clusterIP".
	Subject string `json:"subject,omitempty"`
	// Client and Destination are set only if the case tests traffic.
	Client      Place `json:"client,omitzero"`
	Destination Place `json:"destination,omitzero"`
	// Request is the method and path of the API request whose response was wrong.
	Request  string      `json:"request,omitempty"`
	Expected Observation `json:"expected,omitzero"`
	Observed Observation `json:"observed,omitzero"`
	// Facts identify the bug that the case shows. Similar holds the facts of other failed probes that were folded into this case.
	Facts   bug.Facts   `json:"facts,omitzero"`
	Similar []bug.Facts `json:"similar,omitempty"`
	// Breaks lists every requirement that the case breaks. It is set only by the model-based check of API writes.
	Breaks []spec.ID `json:"breaks,omitempty"`
	// Shrunk marks a case that the check derived from one of Similar, to show it more clearly. In a search, it marks a minimal case.
	Shrunk bool `json:"shrunk,omitempty"`
	// Formerly is only in stored reports.
	Formerly []spec.ID `json:"formerly,omitempty"`
	// Recording is the *transcribe.Case of a probe, until its check ends.
	Recording any `json:"-"`
}

// Place is where traffic comes from or goes to.
type Place struct {
	// Kind is one of the constants below.
	Kind string `json:"kind,omitempty"`
	// Name is the name of a client Pod, or of the Service that a destination belongs to.
	Name string `json:"name,omitempty"`
	// Node is the node on which the client runs or enters the cluster. For a destination, it is the node that has the address.
	Node     string `json:"node,omitempty"`
	Address  string `json:"address,omitempty"`
	Protocol string `json:"protocol,omitempty"`
	// Detail describes anything else that matters, such as a client's fixed source port or the path of an HTTP request.
	Detail string `json:"detail,omitempty"`
}

// The kinds of client.
const (
	FromPod      = "pod"
	FromNode     = "node"
	FromExternal = "external"
)

// The kinds of destination.
const (
	ToClusterIP    = "cluster IP"
	ToNodePort     = "node port"
	ToExternalIP   = "external IP"
	ToLoadBalancer = "load balancer IP"
	ToHealthCheck  = "health check node port"
	ToNode         = "node IP"
	ToPod          = "pod IP"
)

// Destinations maps each kind of destination to its value in bug.Facts.To.
var Destinations = map[string]string{
	ToClusterIP: "clusterIP", ToNodePort: "nodePort", ToExternalIP: "externalIP", ToLoadBalancer: "loadBalancerIP",
	ToHealthCheck: "healthCheckNodePort", ToNode: "nodeIP", ToPod: "podIP",
}

// Observation is an expected or an observed result.
type Observation struct {
	// Text is the value, or a description of it.
	Text string `json:"text,omitempty"`
	// Status is the HTTP status code of a response.
	Status int `json:"status,omitempty"`
	// Results counts the probes by their result, if the case tests traffic.
	Results []Tally `json:"results,omitempty"`
}

// Tally counts the probes that had the same result.
type Tally struct {
	Result  string `json:"result"`
	Backend string `json:"backend,omitempty"`
	Node    string `json:"node,omitempty"` // the node that the backend runs on
	// Port is the backend's port, and Source is the client's address as the backend saw it. They are set only if they matter to the case.
	Port   int    `json:"port,omitempty"`
	Source string `json:"source,omitempty"`
	Count  int    `json:"count"`
}

// Context is the state of the cluster in which a requirement failed, and how the check got there.
type Context struct {
	// ServiceCIDRs and NodePorts are the cluster's ranges. They are set only if the failure is about allocation from those ranges.
	ServiceCIDRs []string `json:"serviceCIDRs,omitempty"`
	NodePorts    string   `json:"nodePorts,omitempty"`
	// Services lists the Services that the traffic went to, and any others that the check had just changed.
	Services []Service `json:"services,omitempty"`
	// Steps describes the check's most recent actions, oldest first. Earlier is the number of older actions that were left out.
	Steps   []string `json:"steps,omitempty"`
	Earlier int      `json:"earlier,omitempty"`
	// Needs lists the settings or steps that a generated scenario needs in order to fail.
	Needs []string `json:"needs,omitempty"`
	Notes []string `json:"notes,omitempty"`
	// Commands reproduce a generated scenario. A check that finds several failures has a scenario for each.
	Commands []string `json:"commands,omitempty"`
}

// Trigger lists the Service settings that make a randomly generated, then minimized, scenario fail. Checks share triggers during a run; reports omit them.
type Trigger struct {
	Requirement spec.ID `json:"requirement"`
	// Traits lists the settings that the failure needs: the scenario passes if any one of them is removed.
	Traits []string `json:"traits"`
	// Unanswered is set if no backend answered.
	Unanswered bool `json:"unanswered,omitempty"`
	// Observed is the kind of wrong result.
	Observed string `json:"observed,omitempty"`
}

// Service describes a Service in a failure. Settings lists its non-default fields, each as "field: value" with the API's field name.
type Service struct {
	Name     string    `json:"name"`
	Deleted  bool      `json:"deleted,omitempty"`
	Settings []string  `json:"settings,omitempty"`
	Backends []Backend `json:"backends,omitempty"`
}

// Backend is a pod that a Service selects, or an endpoint that the check wrote for it.
type Backend struct {
	Name string `json:"name"`
	Node string `json:"node,omitempty"`
	// Settings lists how the backend differs from a ready endpoint.
	Settings []string `json:"settings,omitempty"`
	// In describes the EndpointSlice or Endpoints object that lists the backend.
	In string `json:"in,omitempty"`
}
