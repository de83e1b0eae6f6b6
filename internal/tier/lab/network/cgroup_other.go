//go:build !linux

package network

// Cgroups returns nil, because cgroups exist only on Linux.
func Cgroups() []string { return nil }
