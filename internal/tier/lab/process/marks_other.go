//go:build !linux

package process

// EndMarked does nothing. There are no lab shells on this system, and leftovers of custom commands are not tracked.
func EndMarked(string) error { return nil }

// Marked returns no processes; see EndMarked.
func Marked(string) ([]Identity, error) { return nil, nil }
