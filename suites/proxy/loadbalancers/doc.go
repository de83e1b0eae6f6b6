// Package loadbalancers checks LoadBalancer Services: how proxies serve them (loadbalancer.go) and their provisioning (balancers.go).
package loadbalancers
