package runner

// leaveGroup does nothing on Windows. Workers need no separate process group there, because the parent does not forward Ctrl-C to them.
func leaveGroup() error { return nil }
