// Package policies checks traffic policies, traffic distribution and terminating endpoints. Start at internalpolicy.go.
package policies
