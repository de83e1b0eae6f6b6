package runner

// leaveGroup does nothing on Windows, where Ctrl-C interrupts a worker only once, because the parent sends it no second signal.
func leaveGroup() error { return nil }
