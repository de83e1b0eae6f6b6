package result

import "time"

// Step is a progress report from a running check. It has either a count (Done, Total and Unit) or a Wait.
type Step struct {
	Done  int `json:"done,omitempty"`
	Total int `json:"total,omitempty"`
	// Unit is a plural noun, such as "addresses".
	Unit string `json:"unit,omitempty"`
	// Wait is the length of a pause that begins now.
	Wait time.Duration `json:"wait,omitempty"`
}

// Event reports the progress of a run: a check that starts (Result nil), ends, or is postponed to a second attempt (Result nil).
type Event struct {
	Check       string    `json:"check"`
	ServiceCIDR string    `json:"serviceCIDR,omitempty"`
	Time        time.Time `json:"time"`
	Result      *Result   `json:"result,omitempty"`
	// Transient says that the environment left the result unknown by what may pass: a request that was given up, a timeout, too little memory.
	Transient bool `json:"transient,omitempty"`
	// Disturbed says that some requirement is undecided because something else interfered with the check, as its reason shows.
	Disturbed bool `json:"disturbed,omitempty"`
	// Postponed is why the check that ended is unknown so far. It runs once more at the end of the run.
	Postponed string `json:"postponed,omitempty"`
	// Step says how far a check is that has already started. Such events are sent only with Setup.ReportSteps.
	Step *Step `json:"step,omitempty"`
	// Interim, beside an empty Step, is the result that a search has if it is killed now.
	Interim *Result `json:"interim,omitempty"`
	// OnlyCounts says that Interim has no new failure, and so need not be saved at once.
	OnlyCounts bool `json:"onlyCounts,omitempty"`
}

// DisplayName is the name of the check and, if it has one, its range.
func (e Event) DisplayName() string { return DisplayName(e.Check, e.ServiceCIDR) }

// Sink receives the events of a run. It is called from one goroutine at a time.
type Sink func(Event)
