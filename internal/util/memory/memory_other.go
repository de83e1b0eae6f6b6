//go:build !linux

// Package memory reports how much memory new processes can use, and how long processes have waited for memory.
package memory

// Available is not known on this system.
func Available() (bytes int64, ok bool) { return 0, false }
