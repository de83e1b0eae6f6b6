// Package endpoints checks the endpoint controllers, and how a proxy follows EndpointSlices.
package endpoints
