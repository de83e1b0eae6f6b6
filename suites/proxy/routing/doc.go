// Package routing checks that each kind of address, port and protocol of a Service is served. Start at clusterip.go.
package routing
