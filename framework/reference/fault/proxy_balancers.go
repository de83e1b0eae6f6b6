package fault

import "github.com/service-conformance/conformance/framework/spec"

// Bugs of who makes load balancers.
var (
	BalancersNeverMade = New("load-balancers-never-made", "No load balancer is provisioned for a LoadBalancer Service.",
		spec.ProxyLoadBalancerCreated, spec.ProxyLoadBalancerClassDefault, spec.ProxyLoadBalancerCleanupFinalizer)
	BalancersOfAnyClass = New("load-balancers-of-any-class", "The default implementation provisions load balancers regardless of loadBalancerClass.",
		spec.ProxyLoadBalancerClassIgnored)
	BalancerFinalizerMissing = New("load-balancer-finalizer-missing", "A Service with a load balancer has no cleanup finalizer.",
		spec.ProxyLoadBalancerCleanupFinalizer)
	BalancerFinalizerStays = New("load-balancer-finalizer-stays", "The load balancer finalizer is never removed from a deleted Service.",
		spec.ProxyLoadBalancerCleanupDeletion)
	BalancerLeftBehind = New("load-balancer-left-behind", "The cleanup finalizer is removed while the load balancer still exists.",
		spec.ProxyLoadBalancerCleanupDeletion)
	BalancerOutlivesType = New("load-balancer-outlives-type", "A Service keeps its load balancer and finalizer after a type change.",
		spec.ProxyLoadBalancerCleanupType)
	BalancerServesOn = New("load-balancer-serves-on", "After a type change, the load balancer keeps forwarding although the status and finalizer are cleared.",
		spec.ProxyLoadBalancerCleanupType)
	BalancerNotRemade = New("load-balancer-not-remade", "A Service that changes back to type LoadBalancer does not get a new load balancer.",
		spec.ProxyLoadBalancerCreated, spec.ProxyLoadBalancerCleanupType)
	BalancerUsesExcluded = New("load-balancer-uses-excluded-nodes", "Load balancers use nodes that are labeled as excluded.",
		spec.ProxyLoadBalancerNodeExclusion)
	BalancerAsksNobody = New("load-balancer-asks-no-health-check", "With externalTrafficPolicy Local, load balancers use nodes that have no local endpoints.",
		spec.ProxyLoadBalancerLocal)
	BalancerKeepsFirstPolicy = New("load-balancer-keeps-first-policy", "After externalTrafficPolicy changes to Local, a load balancer keeps using nodes that have no local endpoints.",
		spec.ProxyLoadBalancerLocal)
	BalancerKeepsDeletedNodes = New("load-balancer-keeps-deleted-nodes", "A load balancer keeps using deleted Nodes.",
		spec.ProxyLoadBalancerNodeDeleted)
	BalancerRemadeByNodes = New("load-balancer-remade-by-nodes", "A Node change recreates the load balancer of a Service that is being deleted.",
		spec.ProxyLoadBalancerCleanupDeletion)
	BalancerAsksOnce = New("load-balancer-asks-health-check-once", "With externalTrafficPolicy Local, a load balancer keeps using a node that has lost its endpoints.",
		spec.ProxyLoadBalancerLocal)
)
