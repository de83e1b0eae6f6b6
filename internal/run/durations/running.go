package durations

import "time"

// Running tracks the checks that have no result yet. The zero value is ready to use.
type Running struct {
	// Since has the start of each, by its display name.
	Since map[string]time.Time

	checks map[string]started
	// share is what a check that had run from the beginning would have had of the time until updated.
	share   time.Duration
	updated time.Time
}

type started struct{ share, expected time.Duration }

// Start notes that a check has started, which is expected to add so much time to that of its cluster.
func (r *Running) Start(name string, expected time.Duration, now time.Time) {
	if r.Since == nil {
		r.Since, r.checks = map[string]time.Time{}, map[string]started{}
	}
	r.advance(now)
	r.Since[name], r.checks[name] = now, started{r.share, expected}
}

// Stop notes that it has ended.
func (r *Running) Stop(name string, now time.Time) {
	r.advance(now)
	delete(r.Since, name)
	delete(r.checks, name)
}

// Done is how much of the expected time of these checks has passed. Checks that run together share the time equally.
func (r *Running) Done(now time.Time) (done time.Duration) {
	r.advance(now)
	for _, c := range r.checks {
		done += min(r.share-c.share, c.expected)
	}
	return done
}

func (r *Running) advance(now time.Time) {
	if len(r.checks) > 0 {
		r.share += now.Sub(r.updated) / time.Duration(len(r.checks))
	}
	r.updated = now
}
