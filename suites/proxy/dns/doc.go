// Package dns checks service discovery, by DNS and by environment variables. Start at dns.go.
package dns
