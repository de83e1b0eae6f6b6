// Package generated checks combinations and update sequences of Services, mostly against a model of correct routing. Start at scenarios.go.
package generated
