package durations

import "time"

// Running tracks the checks that have no result yet. The zero value is ready to use.
type Running struct {
	// Since has the start of each, by its display name.
	Since map[string]time.Time
	most  int // at the same time
}

// Start notes that a check has started.
func (r *Running) Start(name string, now time.Time) {
	if r.Since == nil {
		r.Since = map[string]time.Time{}
	}
	r.Since[name] = now
	r.most = max(r.most, len(r.Since))
}

// Stop notes that it has ended.
func (r *Running) Stop(name string) { delete(r.Since, name) }

// Spent is the share of the elapsed time that has gone into these checks. It says nothing about the pace yet, and is
// most of the time when a run begins with its longest checks.
func (r *Running) Spent(now time.Time) (spent time.Duration) {
	for _, since := range r.Since {
		spent += now.Sub(since) / time.Duration(r.most)
	}
	return spent
}
