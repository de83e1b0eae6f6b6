package verdict

import "slices"

// Attempt is an earlier run of a check, which a later one replaced.
type Attempt struct {
	// State is usually Inconclusive. It can be Violated (failed) in a merged report, or Held (passed) if the check was repeated after an API server outage.
	State    State   `json:"state"`
	Reason   Reason  `json:"reason,omitempty"`
	Evidence string  `json:"evidence,omitempty"`
	Outage   *Outage `json:"outage,omitempty"`
}

// Outage records what a check had last sent when the API server went down.
type Outage struct {
	// Requests are the last write that the server responded to, and the next write if it may have reached the server.
	Requests []Request `json:"requests"`
}

// Request is an API write request that a check sent.
type Request struct {
	// Number is the position of the request among the check's writes.
	Number int `json:"number"`
	// Digest is a hash of the request's content, without the parts that differ between attempts.
	Digest string `json:"digest"`
	// Command is a kubectl command that sends the same request.
	Command string `json:"command"`
	// Status is the HTTP status code of the response, or 0 if there was no response.
	Status int `json:"status,omitempty"`
}

// Repeats returns the requests that preceded both this outage and the earlier outage, at the same point of the check. It returns nil if either is nil.
func (o *Outage) Repeats(earlier *Outage) []Request {
	if o == nil || earlier == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(o.Requests), func(q Request) bool {
		return !slices.ContainsFunc(earlier.Requests, func(e Request) bool { return e.Number == q.Number && e.Digest == q.Digest })
	})
}
