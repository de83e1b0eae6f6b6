// Package affinity checks session affinity and its timeout. Start at affinity.go.
package affinity
