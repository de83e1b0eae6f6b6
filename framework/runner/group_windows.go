package runner

// leaveGroup does nothing on Windows, where Ctrl-C interrupts a worker only once: the parent just cancels its checks' context.
func leaveGroup() error { return nil }
