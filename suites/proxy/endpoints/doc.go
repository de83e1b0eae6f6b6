// Package endpoints checks the endpoint controllers (start at slices.go), and how a proxy routes traffic to endpoints (start at endpoints.go).
package endpoints
