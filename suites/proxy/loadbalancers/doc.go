// Package loadbalancers checks LoadBalancer Services.
package loadbalancers
