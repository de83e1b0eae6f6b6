package runner

// leaveGroup does nothing on Windows. A console's Ctrl-C interrupts a worker only once, because the parent just cancels
// the context of its checks.
func leaveGroup() error { return nil }
