//go:build !linux

package process

// EndMarked does nothing outside Linux. On Linux, it ends the processes whose environment marks them as part of a lab.
func EndMarked(string) error { return nil }

// Marked returns no processes; see EndMarked.
func Marked(string) ([]Identity, error) { return nil, nil }
