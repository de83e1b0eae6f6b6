// Package policies checks traffic policies, traffic distribution and terminating endpoints.
package policies
