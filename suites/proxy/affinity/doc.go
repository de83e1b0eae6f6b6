// Package affinity checks session affinity and its timeout.
package affinity
