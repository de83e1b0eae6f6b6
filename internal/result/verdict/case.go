package verdict

// Case is one thing that a failed assertion tried, with what it expected and observed.
type Case struct {
	// Met marks a case that held, which is kept for comparison with those that did not.
	Met bool `json:"met,omitempty"`
	// Step is what the check had just done, or was waiting for.
	Step string `json:"step,omitempty"`
	// Subject is what the assertion looked at, such as "spec.clusterIP".
	Subject string `json:"subject,omitempty"`
	// Client and Destination are set in a case of traffic.
	Client      Place `json:"client,omitzero"`
	Destination Place `json:"destination,omitzero"`
	// Request is the method and path of the API request whose response was wrong.
	Request  string      `json:"request,omitempty"`
	Expected Observation `json:"expected,omitzero"`
	Observed Observation `json:"observed,omitzero"`
}

// Place is where traffic comes from or goes to.
type Place struct {
	// Kind is "pod", "node" or "external" for a client. For a destination it is the kind of address.
	Kind string `json:"kind,omitempty"`
	// Name is that of a client pod, or of the Service that a destination belongs to.
	Name string `json:"name,omitempty"`
	// Node is where the client runs or enters the cluster, or whose address the destination is.
	Node     string `json:"node,omitempty"`
	Address  string `json:"address,omitempty"`
	Protocol string `json:"protocol,omitempty"`
}

// Observation is an expected or an observed result.
type Observation struct {
	// Text is the value, or a description of it.
	Text string `json:"text,omitempty"`
	// Status is the HTTP status code of a response.
	Status int `json:"status,omitempty"`
	// Results counts the probes of a case of traffic.
	Results []Tally `json:"results,omitempty"`
}

// Tally counts the probes that had the same result.
type Tally struct {
	Result  string `json:"result"`
	Backend string `json:"backend,omitempty"`
	Node    string `json:"node,omitempty"` // of the backend
	Count   int    `json:"count"`
}
