// Package testobjects has the labels, annotations and finalizers that mark the objects of a run, and releases those objects.
package testobjects

// RunLabel marks every object that a run creates in a shared place. Its value tells runs apart; what a tier starts for itself has another one than the
// namespaces of the checks.
const RunLabel = "service-conformance/run"

// HoldFinalizer is the finalizer with which a check delays the deletion of an object that it did not create.
const HoldFinalizer = "service-conformance/hold"

// CheckAnnotation is set on each namespace that a check creates. Its value is the name of the check.
const CheckAnnotation = "service-conformance/check"

// PodSecurityLabel selects the Pod Security Standard that a namespace enforces.
const PodSecurityLabel = "pod-security.kubernetes.io/enforce"

// SpareLabel marks the nodes of a cluster that are no shared ones: the kube-proxy there is that of the check which has the node.
const SpareLabel = "service-conformance/spare"

// BalancerCleanup is the finalizer by which a Service waits until its load balancer is cleaned up (KEP-980). It belongs
// to the controller that makes load balancers. If anything else removes it, a load balancer is left behind.
const BalancerCleanup = "service.kubernetes.io/load-balancer-cleanup"

// SingleAddressPoolAnnotation makes the suite's own test load balancers use a pool that has only one address per IP family. Its value is ignored.
const SingleAddressPoolAnnotation = "conformance.example.com/single-address-pool"
