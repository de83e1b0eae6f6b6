// Package generated checks combinations, updates and histories of Services, mostly with results that the oracle computes.
package generated
