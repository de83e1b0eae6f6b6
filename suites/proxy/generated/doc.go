// Package generated checks combinations, updates and histories of Services, mostly against the oracle. Start at scenarios.go.
package generated
