//go:build !linux

// Package memory reports how much memory new processes can use, and how long processes have waited for memory or a CPU.
package memory

// Available always returns ok == false, because the available memory is known only on Linux.
func Available() (bytes int64, ok bool) { return 0, false }
