// Package dns checks service discovery, by DNS and by environment variables.
package dns
