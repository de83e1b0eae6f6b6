// Package endpoints checks the endpoint controllers (start at slices.go), and how a proxy follows EndpointSlices (endpoints.go).
package endpoints
