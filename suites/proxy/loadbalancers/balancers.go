package loadbalancers

import (
	"context"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// loadBalancerService returns a LoadBalancer Service for the implementation to provision. It has one port, as not all
// implementations mix protocols. The port number is unique, because all load balancers may share the addresses of the nodes.
func loadBalancerService(net *check.Network, name string, options ...check.ServiceOption) *corev1.Service {
	port := check.WithPorts(check.Port("tcp", corev1.ProtocolTCP, int32(net.HostPort()), check.BackendPort))
	return check.Service(name, append([]check.ServiceOption{port, check.OfType(corev1.ServiceTypeLoadBalancer)}, options...)...)
}

// skipUnlessDefaultBalancer skips the check unless the implementation provisions load balancers for Services without a loadBalancerClass.
func skipUnlessDefaultBalancer(net *check.Network) {
	ginkgo.GinkgoHelper()
	kit.NeedBalancers(net)
	if class, _ := net.LoadBalancerSettings(); class != nil {
		check.DoesNotBind("applies to the default load balancer implementation, not to that of class %s", *class)
	}
}

// needCleanupFinalizer skips a check that tells from the cleanup finalizer when a load balancer is gone, if svc does not have it.
func needCleanupFinalizer(svc *corev1.Service) {
	ginkgo.GinkgoHelper()
	if !slices.Contains(svc.Finalizers, testobjects.BalancerCleanup) {
		check.LeaveUnjudged("", "the Service has no cleanup finalizer; see %s", spec.ProxyLoadBalancerCleanupFinalizer)
	}
}

// expectBalancerTraffic waits until traffic to each load balancer IP of svc meets the expectation. It keeps *addresses up to date with the status,
// because with externalTrafficPolicy Local, implementations such as k3s' ServiceLB publish the IPs of whichever nodes have endpoints.
func expectBalancerTraffic(ctx context.Context, net *check.Network, svc *corev1.Service, addresses *[]netip.AddrPort, what string, want func() check.Want) {
	ginkgo.GinkgoHelper()
	published := func() []netip.Addr {
		now := net.Get(ctx, svc.Name)
		Expect(now).To(check.BeAccepted())
		return kit.IngressIPs(now.Service)
	}
	var ips []netip.Addr
	for _, a := range *addresses {
		ips = append(ips, a.Addr())
	}
	net.ExpectAtPublished(ctx, what, kit.BalancersBound, &ips, published, func(all []netip.Addr) []check.Case {
		*addresses = kit.AtFirstPort(svc, all)
		return kit.ThroughBalancer(*addresses, want())
	})
}

// wantNoResponseFrom returns the expectation that none of the pods responds. Unlike kit.NotBy, it sends no extra probes to verify that the
// client has connectivity, so use it only together with a case that expects a response.
func wantNoResponseFrom(pods ...candidate.Pod) check.Want {
	want := kit.NotBy(pods...)
	want.Silent = false
	return want
}

// wantResponsesViaBalancer returns the expectation that only the given pods respond. With Kubernetes' service controller, every pod must
// respond. Other implementations may send all traffic through one node, for example if they announce the IP on the local link.
func wantResponsesViaBalancer(net *check.Network, probes int, pods ...candidate.Pod) check.Want {
	want := kit.AnsweredOften(probes, pods...)
	if net.Declared(spec.LoadBalancers) == kit.ServiceController {
		want = check.AnsweredByEach(pods...)
		want.Shots = max(want.Shots, probes)
	}
	return want
}

// wantForwardedByNode returns the expectation that the endpoint sees the node's address as the source of some connections.
func wantForwardedByNode(node candidate.Node, probes int) check.Want {
	return check.Want{Text: "some connections via " + node.Name, Shots: probes, Met: func(os []candidate.Outcome) bool {
		return slices.ContainsFunc(os, func(o candidate.Outcome) bool { return slices.Contains(node.Addresses, o.Source.Addr()) })
	}}
}

// pickNodeToExclude returns a node that the check may exclude from load balancers, and the other nodes that load balancers use. It
// adds a node if the environment allows that. Otherwise it borrows a shared node for the duration of the check.
func pickNodeToExclude(ctx context.Context, net *check.Network) (targetNode string, others []string) {
	ginkgo.GinkgoHelper()
	if net.Has(spec.OwnNodes) {
		return net.AddNode(ctx, candidate.ProxyConfiguration{}).Name, []string{net.Node(0), net.Node(1), net.Node(2)}
	}
	for _, node := range net.DistinctNodes() {
		object, err := net.Client().CoreV1().Nodes().Get(ctx, node.Name, metav1.GetOptions{})
		check.Must(err)
		if _, excluded := object.Labels[corev1.LabelNodeExcludeBalancers]; !excluded {
			others = append(others, node.Name)
		}
	}
	if len(others) < 2 {
		check.LeaveUnjudged("a cluster with more nodes", "fewer than two nodes are eligible as load balancer backends")
	}
	return others[0], others[1:]
}

// excludeNodeUntilCleanup excludes a node from load balancers until the check ends. It skips the check if patching nodes is forbidden.
func excludeNodeUntilCleanup(ctx context.Context, net *check.Network, node string) {
	ginkgo.GinkgoHelper()
	ginkgo.DeferCleanup(func(ctx ginkgo.SpecContext) {
		if err := net.ExcludeNode(context.WithoutCancel(ctx), node, false); !apierrors.IsNotFound(err) && !apierrors.IsForbidden(err) {
			check.Must(err)
		}
	})
	err := net.ExcludeNode(ctx, node, true)
	if apierrors.IsForbidden(err) {
		check.LeaveUnjudged("RBAC permission to patch nodes", "the check labels a node, which the current user is not permitted to do")
	}
	check.Must(err)
}

var _ = ginkgo.Describe("the load balancer that is made for a Service", func() {
	check.It(spec.ProxyLoadBalancerCreated, "provisions a load balancer that reaches every endpoint of a LoadBalancer Service", kit.Provisions(1),
		func(ctx context.Context, net *check.Network) {
			kit.NeedBalancers(net)
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			svc := net.Expose(ctx, loadBalancerService(net, "app"))
			addresses := kit.BalancerOf(ctx, net, svc, nil)
			check.Deciding(func() {
				net.ExpectWithin(ctx, "its load balancer is provisioned", kit.BalancersBound, kit.ThroughBalancer(addresses, check.AnsweredByEach(pods...))...)
			}, spec.ProxyLoadBalancerCreated)
		})

	check.It(spec.ProxyLoadBalancerLocal, "load-balances to nodes with ready endpoints, without masquerading, with externalTrafficPolicy Local",
		check.Claiming(spec.FeatureHealthCheckNodePort), check.Also(spec.ProxyLoadBalancerCreated), kit.Provisions(1),
		func(ctx context.Context, net *check.Network) {
			kit.NeedBalancers(net)
			startPod := func(node int) candidate.Pod { // naming the pod keeps other checks from sharing it, so this check may terminate it
				return net.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: net.Name("app")}, Node: net.Node(node), Labels: map[string]string{"app": "app"}})
			}
			leaves := startPod(0)
			svc := net.Expose(ctx, loadBalancerService(net, "app", kit.ExternalLocal))
			addresses := kit.BalancerOf(ctx, net, svc, nil)
			perNode, requests := len(addresses), kit.ShotsForEachNode*len(net.Nodes())
			expect := func(what string, pods ...candidate.Pod) {
				ginkgo.GinkgoHelper()
				expectBalancerTraffic(ctx, net, svc, &addresses, what, func() check.Want {
					want := wantResponsesViaBalancer(net, requests, pods...)
					if len(pods) > 1 && len(addresses) == perNode*len(pods) { // each node has its own load balancer IP, which may reach only its local pod
						want = kit.AnsweredOften(requests, pods...)
					}
					return check.AllOf(want, check.NotSeenFrom(kit.NodeAddresses(net)...))
				})
			}
			check.Deciding(func() {
				expect("its load balancer is provisioned", leaves)
				for _, node := range []int{1, 0} { // move the endpoint to node 1 and back, because a load balancer that uses one node at a time may prefer either
					stays := startPod(node)
					expect("an endpoint is added on a second node", leaves, stays)
					net.Terminate(ctx, leaves)
					expect("the endpoint on the first node starts terminating", stays)
					net.Remove(ctx, leaves)
					expect("that endpoint is removed", stays)
					leaves = stays
				}
			}, spec.ProxyLoadBalancerLocal)
		})

	check.It(spec.ProxyLoadBalancerLocal, "stops masquerading load balancer traffic to a node IP when externalTrafficPolicy becomes Local",
		check.Claiming(spec.FeatureHealthCheckNodePort), check.Also(spec.ProxyLoadBalancerCreated), kit.Provisions(1),
		func(ctx context.Context, net *check.Network) {
			kit.NeedBalancers(net)
			pod := net.Backends(ctx, "app", net.Node(1))[0]
			svc := net.Expose(ctx, loadBalancerService(net, "app", kit.ExternalCluster))
			addresses := kit.BalancerOf(ctx, net, svc, nil)
			served := func(what string, wants ...check.Want) {
				ginkgo.GinkgoHelper()
				want := check.AllOf(append(wants, check.AnsweredBy(pod))...)
				want.Shots = kit.ShotsForEachNode * len(net.Nodes())
				expectBalancerTraffic(ctx, net, svc, &addresses, what, func() check.Want { return want })
			}
			check.Deciding(func() { served("its load balancer is provisioned") }, spec.ProxyLoadBalancerCreated)
			check.Deciding(func() {
				net.Change(ctx, svc.Name, `{"spec":{"externalTrafficPolicy":"Local"}}`)
				served("externalTrafficPolicy becomes Local", check.NotSeenFrom(kit.NodeAddresses(net)...))
			}, spec.ProxyLoadBalancerLocal)
		})

	check.It(spec.ProxyLoadBalancerClassDefault, "provisions a load balancer for a Service without a loadBalancerClass", check.Also(spec.ProxyLoadBalancerCreated), kit.Provisions(1),
		func(ctx context.Context, net *check.Network) {
			skipUnlessDefaultBalancer(net)
			net.Backends(ctx, "app", net.Node(0)) // some implementations publish an address only once there is an endpoint
			kit.BalancerOf(ctx, net, net.Expose(ctx, loadBalancerService(net, "app")), nil, spec.ProxyLoadBalancerClassDefault)
		})

	check.It(spec.ProxyLoadBalancerClassIgnored, "provisions no default load balancer for a Service with another loadBalancerClass", check.Also(spec.ProxyLoadBalancerCreated), kit.Provisions(1),
		func(ctx context.Context, net *check.Network) {
			provisioner := net.Declared(spec.LoadBalancers)
			provisions := provisioner != "" && provisioner != "none"
			if provisions {
				skipUnlessDefaultBalancer(net)
			}
			classed := net.Expose(ctx, loadBalancerService(net, "classed", kit.Balanced()))
			if provisions { // once a newer Service has its load balancer, the implementation must also have seen the Service with the class
				kit.BalancerOf(ctx, net, net.Expose(ctx, loadBalancerService(net, "plain")), nil)
			} else {
				kit.Settled(ctx, net, net.ClientPod(ctx, net.Node(0)))
			}
			check.Deciding(func() {
				now := net.Get(ctx, classed.Name)
				Expect(now).To(check.BeAccepted())
				Expect(check.Field(now.Service, "status.loadBalancer.ingress")).To(BeEmpty(), "status.loadBalancer.ingress of a Service with loadBalancerClass %s", *classed.Spec.LoadBalancerClass)
				Expect(check.Field(now.Service, "metadata.finalizers")).NotTo(ContainElement(testobjects.BalancerCleanup), "finalizers of a Service with loadBalancerClass %s", *classed.Spec.LoadBalancerClass)
			}, spec.ProxyLoadBalancerClassIgnored)
			check.Separately(func() {
				Expect(check.Restricted(environment.OverwrittenStatus), check.As("status.loadBalancer of a Service with loadBalancerClass %s, after an EndpointSlice is added", check.NoLoadBalancerClass).
					Expected("as it was written").Observed("overwritten by a controller")).To(BeFalse(), environment.OverwrittenStatus.Cause())
			}, spec.ProxyLoadBalancerClassIgnored)
			kit.NeedBalancers(net) // if nothing provisions load balancers, end as skipped rather than passed
		})

	check.It(spec.ProxyLoadBalancerCleanupFinalizer, "adds the load-balancer-cleanup finalizer by the time it publishes the load balancer's address", check.Also(spec.ProxyLoadBalancerCreated), kit.Provisions(1),
		func(ctx context.Context, net *check.Network) {
			kit.AsDeclared(net, spec.LoadBalancers, kit.ServiceController)
			svc := net.Expose(ctx, loadBalancerService(net, "app"))
			var seen *corev1.Service
			kit.BalancerOf(ctx, net, svc, func(now *corev1.Service) { seen = now })
			check.Deciding(func() {
				Expect(check.Field(seen, "metadata.finalizers")).To(ContainElement(testobjects.BalancerCleanup), "finalizers of the Service when status.loadBalancer.ingress was first set")
			}, spec.ProxyLoadBalancerCleanupFinalizer)
		})

	check.It(spec.ProxyLoadBalancerCleanupDeletion, "deletes the load balancer of a deleted Service before it removes the cleanup finalizer", check.Also(spec.ProxyLoadBalancerCreated), kit.Provisions(2),
		func(ctx context.Context, net *check.Network) {
			kit.AsDeclared(net, spec.LoadBalancers, kit.ServiceController)
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			held := net.Expose(ctx, loadBalancerService(net, "held", kit.Selecting("app"), check.With(func(s *corev1.Service) { s.Finalizers = []string{kit.Finalizer} })))
			stays := net.Expose(ctx, loadBalancerService(net, "stays", kit.Selecting("app")))
			gone, left := kit.BalancerOf(ctx, net, held, func(now *corev1.Service) { held = now }), kit.BalancerOf(ctx, net, stays, nil)
			needCleanupFinalizer(held)
			served := kit.ThroughBalancer(left, check.AnsweredBy(pods...))
			check.Deciding(func() {
				net.ExpectWithin(ctx, "load balancers are provisioned", kit.BalancersBound, append(kit.ThroughBalancer(gone, check.AnsweredBy(pods...)), served...)...)
			}, spec.ProxyLoadBalancerCreated)
			check.Deciding(func() {
				net.Unexpose(ctx, held.Name)
				kit.EventuallyService(ctx, net, held, "the Service is deleted while it has another finalizer", func(g Gomega, now *corev1.Service) {
					g.Expect(check.Field(now, "metadata.finalizers")).To(ConsistOf(kit.Finalizer), "finalizers of a Service that is being deleted")
				})
				net.ExpectNow(ctx, "the finalizer "+testobjects.BalancerCleanup+" is removed", append(kit.ThroughBalancer(gone, wantNoResponseFrom(pods...)), served...)...)
				net.LetGo(ctx, held.Name)
				net.Unexpose(ctx, stays.Name)
				net.Converge(ctx, "a Service with a load balancer is deleted", kit.BalancersBound, func(g Gomega) {
					g.Expect(check.StatusCode(net.Get(ctx, stays.Name))).To(Equal(http.StatusNotFound), "response to a GET of the Service")
				})
			}, spec.ProxyLoadBalancerCleanupDeletion)
		})

	check.It(spec.ProxyLoadBalancerCleanupDeletion, "removes a deleted Service and stops forwarding its load balancer IP, whatever provisions load balancers",
		check.Also(spec.ProxyLoadBalancerCreated), kit.Provisions(2),
		func(ctx context.Context, net *check.Network) {
			kit.NeedBalancers(net)
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			deleted, stays := net.Expose(ctx, loadBalancerService(net, "deleted", kit.Selecting("app"))), net.Expose(ctx, loadBalancerService(net, "stays", kit.Selecting("app")))
			gone, kept := kit.BalancerOf(ctx, net, deleted, nil), kit.BalancerOf(ctx, net, stays, nil)
			check.Record("addresses", "%v of the deleted Service, %v of the one that stays", gone, kept)
			served := kit.ThroughBalancer(kept, check.AnsweredBy(pods...))
			check.Deciding(func() {
				net.ExpectWithin(ctx, "load balancers are provisioned", kit.BalancersBound, append(kit.ThroughBalancer(gone, check.AnsweredBy(pods...)), served...)...)
			}, spec.ProxyLoadBalancerCreated)
			check.Deciding(func() {
				net.Unexpose(ctx, deleted.Name)
				net.Converge(ctx, "a Service with a load balancer is deleted", kit.BalancersBound, func(g Gomega) {
					g.Expect(check.StatusCode(net.Get(ctx, deleted.Name))).To(Equal(http.StatusNotFound), "response to a GET of the Service")
				})
				net.ExpectWithin(ctx, "the Service is gone", kit.BalancersBound, append(kit.ThroughBalancer(gone, wantNoResponseFrom(pods...)), served...)...)
			}, spec.ProxyLoadBalancerCleanupDeletion)
		})

	check.It(spec.ProxyLoadBalancerCleanupDeletion, "does not recreate the load balancer of a Service that is being deleted when nodes change", check.OwnNodes(1), check.AloneUnless(spec.OwnNodes), check.Claiming(spec.FeatureHealthCheckNodePort), check.Long(),
		check.Also(spec.ProxyLoadBalancerCreated), kit.Provisions(2),
		func(ctx context.Context, net *check.Network) {
			kit.AsDeclared(net, spec.LoadBalancers, kit.ServiceController)
			targetNode, nodes := pickNodeToExclude(ctx, net)
			pods := net.Backends(ctx, "app", append(nodes, targetNode)...)
			held := net.Expose(ctx, loadBalancerService(net, "held", kit.Selecting("app"), check.With(func(s *corev1.Service) { s.Finalizers = []string{kit.Finalizer} })))
			stays := net.Expose(ctx, loadBalancerService(net, "stays", kit.Selecting("app"), kit.ExternalLocal)) // with policy Local, the responding pod shows which node was used
			gone, left := kit.BalancerOf(ctx, net, held, func(now *corev1.Service) { held = now }), kit.BalancerOf(ctx, net, stays, nil)
			needCleanupFinalizer(held)
			check.Deciding(func() {
				net.ExpectWithin(ctx, "load balancers are provisioned", kit.BalancersBound, append(kit.ThroughBalancer(gone, check.AnsweredBy(pods...)), kit.ThroughBalancer(left, check.AnsweredByEach(pods...))...)...)
			}, spec.ProxyLoadBalancerCreated)
			check.Deciding(func() {
				net.Unexpose(ctx, held.Name)
				kit.EventuallyService(ctx, net, held, "the Service is deleted while it has another finalizer", func(g Gomega, now *corev1.Service) {
					g.Expect(check.Field(now, "metadata.finalizers")).To(ConsistOf(kit.Finalizer), "finalizers of a Service that is being deleted")
				})
				expectStillDeleted := func(what string, by check.Want) {
					ginkgo.GinkgoHelper()
					net.ExpectWithin(ctx, what, kit.BalancersBound, append(kit.ThroughBalancer(left, by), kit.ThroughBalancer(gone, wantNoResponseFrom(pods...))...)...)
					now := net.Get(ctx, held.Name)
					Expect(now).To(check.BeAccepted())
					Expect(check.Field(now.Service, "metadata.finalizers")).To(ConsistOf(kit.Finalizer), "finalizers of a Service that is being deleted")
				}
				excludeNodeUntilCleanup(ctx, net, targetNode)
				expectStillDeleted("a node is excluded from load balancers", kit.ExactlyBy(len(pods), pods[:len(nodes)]...))
				check.Must(net.ExcludeNode(ctx, targetNode, false))
				// Wait until Service "stays" uses the node again. By then, a buggy controller would have recreated the load balancer of Service "held".
				expectStillDeleted("the node is no longer excluded", check.AnsweredByEach(pods...))
				net.LetGo(ctx, held.Name)
			}, spec.ProxyLoadBalancerCleanupDeletion)
		})

	check.It(spec.ProxyLoadBalancerNodeDeleted, "removes a deleted Node from the load balancer's backends", check.Needs(spec.OwnNodes), check.Long(), check.Also(spec.ProxyLoadBalancerCreated), kit.Provisions(1),
		func(ctx context.Context, net *check.Network) {
			kit.AsDeclared(net, spec.LoadBalancers, kit.ServiceController)
			targetNode := net.AddNode(ctx, candidate.ProxyConfiguration{})
			if !strings.HasPrefix(targetNode.Name, net.Namespace()) {
				check.LeaveUnjudged("--tier lab", "the check deletes a Node, but node %s must be kept for other checks", targetNode.Name)
			}
			pods := net.Backends(ctx, "app", net.Node(0))
			svc := net.Expose(ctx, loadBalancerService(net, "app", kit.ExternalCluster)) // the source IP then shows which node forwarded a connection
			addresses := kit.BalancerOf(ctx, net, svc, nil)
			// With an overlay network, pods see the node's traffic come from an IP that the Node does not list. Learn that IP by probing a pod from the node.
			direct := netip.AddrPortFrom(check.AddressOf(pods[0].Addresses, net.PrimaryFamily()), check.BackendPort)
			o := net.Send(ctx, candidate.Probe{From: check.Host(targetNode.Name), To: direct, Protocol: corev1.ProtocolTCP, Timeout: check.LossTimeout})[0][0]
			if o.Source.IsValid() && !slices.Contains(targetNode.Addresses, o.Source.Addr()) {
				targetNode.Addresses = append(slices.Clip(targetNode.Addresses), o.Source.Addr())
			}
			probes := check.TrialsUntil(1 / float64(len(net.Nodes())+1))
			check.Deciding(func() {
				outcomes := net.ExpectWithin(ctx, "its load balancer is provisioned", kit.BalancersBound, kit.ThroughBalancer(addresses, kit.AnsweredOften(probes, pods...))...)
				if seen := slices.Concat(outcomes...); !slices.ContainsFunc(seen, func(o candidate.Outcome) bool { return slices.Contains(kit.NodeAddresses(net), o.Source.Addr()) }) {
					check.DoesNotBind("none of %d connections reached the endpoint from a node IP, as with direct server return, so the forwarding node cannot be identified", len(seen))
				}
				net.ExpectWithin(ctx, "its load balancer uses the node", kit.BalancersBound, kit.ThroughBalancer(addresses, wantForwardedByNode(targetNode, probes))...)
			}, spec.ProxyLoadBalancerCreated)
			check.Deciding(func() {
				check.Must(net.Client().CoreV1().Nodes().Delete(ctx, targetNode.Name, metav1.DeleteOptions{})) // the machine keeps running and forwarding traffic
				without := check.AllOf(kit.AnsweredOften(probes, pods...), check.NotSeenFrom(targetNode.Addresses...))
				net.ExpectWithin(ctx, "a Node is deleted", kit.BalancersBound, kit.ThroughBalancer(addresses, without)...)
			}, spec.ProxyLoadBalancerNodeDeleted)
		})

	check.It(spec.ProxyLoadBalancerCleanupType, "deletes the load balancer when a Service's type changes from LoadBalancer", check.Also(spec.ProxyLoadBalancerCreated), kit.Provisions(4),
		func(ctx context.Context, net *check.Network) {
			kit.NeedBalancers(net)
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			become := map[corev1.ServiceType]string{
				corev1.ServiceTypeClusterIP: `{"spec":{"type":"ClusterIP"}}`, corev1.ServiceTypeNodePort: `{"spec":{"type":"NodePort"}}`,
				corev1.ServiceTypeExternalName: `{"spec":{"type":"ExternalName","externalName":"` + kit.ExternalHost + `","clusterIP":null,"clusterIPs":null}}`,
			}
			stays := net.Expose(ctx, loadBalancerService(net, "stays", kit.Selecting("app")))
			types := slices.Sorted(maps.Keys(become))
			services, addresses := make([]*corev1.Service, len(types)), make([][]netip.AddrPort, len(types))
			for i, t := range types {
				services[i] = net.Expose(ctx, loadBalancerService(net, strings.ToLower(string(t)), kit.Selecting("app")))
			}
			served := kit.ThroughBalancer(kit.BalancerOf(ctx, net, stays, nil), check.AnsweredBy(pods...))
			all := slices.Clone(served)
			for i, svc := range services {
				addresses[i] = kit.BalancerOf(ctx, net, svc, nil)
				all = append(all, kit.ThroughBalancer(addresses[i], check.AnsweredBy(pods...))...)
			}
			check.Deciding(func() { net.ExpectWithin(ctx, "load balancers are provisioned", kit.BalancersBound, all...) }, spec.ProxyLoadBalancerCreated)
			for i, svc := range services {
				net.Change(ctx, svc.Name, become[types[i]])
			}
			check.Deciding(func() {
				gone := slices.Clone(served)
				for i, svc := range services {
					kit.EventuallyService(ctx, net, svc, "its type becomes "+string(types[i]), func(g Gomega, now *corev1.Service) {
						g.Expect(check.Field(now, "metadata.finalizers")).NotTo(ContainElement(testobjects.BalancerCleanup), "finalizers")
						g.Expect(check.Field(now, "status.loadBalancer.ingress")).To(BeEmpty(), "status.loadBalancer.ingress")
					})
					gone = append(gone, kit.ThroughBalancer(addresses[i], wantNoResponseFrom(pods...))...)
				}
				net.ExpectWithin(ctx, "the Services are no longer of type LoadBalancer", kit.BalancersBound, gone...)
			}, spec.ProxyLoadBalancerCleanupType)
		})

	check.It(spec.ProxyLoadBalancerCleanupType, "provisions a load balancer again when a Service's type changes back to LoadBalancer", check.Claiming(spec.FeatureNodePort), check.Also(spec.ProxyLoadBalancerCreated), kit.Provisions(1),
		func(ctx context.Context, net *check.Network) {
			kit.NeedBalancers(net)
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			svc := net.Expose(ctx, loadBalancerService(net, "app"))
			check.Deciding(func() {
				net.ExpectWithin(ctx, "its load balancer is provisioned", kit.BalancersBound, kit.ThroughBalancer(kit.BalancerOf(ctx, net, svc, nil), check.AnsweredBy(pods...))...)
			}, spec.ProxyLoadBalancerCreated)
			net.Change(ctx, svc.Name, `{"spec":{"type":"ClusterIP"}}`)
			check.Deciding(func() {
				kit.EventuallyService(ctx, net, svc, "its type becomes ClusterIP", func(g Gomega, now *corev1.Service) {
					g.Expect(check.Field(now, "status.loadBalancer.ingress")).To(BeEmpty(), "status.loadBalancer.ingress")
				})
			}, spec.ProxyLoadBalancerCleanupType)
			net.Change(ctx, svc.Name, `{"spec":{"type":"LoadBalancer"}}`)
			net.ExpectWithin(ctx, "its type becomes LoadBalancer again", kit.BalancersBound, kit.ThroughBalancer(kit.BalancerOf(ctx, net, svc, nil), check.AnsweredBy(pods...))...)
		})

	check.It(spec.ProxyLoadBalancerNodeExclusion, "sends no load balancer traffic to a node labeled exclude-from-external-load-balancers", check.Claiming(spec.FeatureHealthCheckNodePort), check.OwnNodes(1), check.AloneUnless(spec.OwnNodes), check.Long(), check.Also(spec.ProxyLoadBalancerCreated), kit.Provisions(1),
		func(ctx context.Context, net *check.Network) {
			kit.NeedBalancers(net)
			targetNode, nodes := pickNodeToExclude(ctx, net)
			pods := net.Backends(ctx, "app", append(nodes, targetNode)...)
			svc := net.Expose(ctx, loadBalancerService(net, "app", kit.ExternalLocal)) // with policy Local, the responding pod shows which node was used
			addresses := kit.BalancerOf(ctx, net, svc, nil)
			probes := check.TrialsUntil(1 / float64(len(pods)))
			all := kit.ThroughBalancer(addresses, wantResponsesViaBalancer(net, probes, pods...))
			check.Deciding(func() {
				seen := net.ExpectWithin(ctx, "its load balancer is provisioned", kit.BalancersBound, all...)
				if net.Declared(spec.LoadBalancers) != kit.ServiceController { // other implementations may use only one node, so exclude a node that is in use
					targetNode = nodeNameOfPod(seen[0][0].Pod, pods)
				}
			}, spec.ProxyLoadBalancerCreated)
			others := slices.DeleteFunc(slices.Clone(pods), func(p candidate.Pod) bool { return p.Node == targetNode })
			check.Deciding(func() {
				excludeNodeUntilCleanup(ctx, net, targetNode)
				expectBalancerTraffic(ctx, net, svc, &addresses, "a node is excluded from load balancers", func() check.Want { return wantResponsesViaBalancer(net, probes, others...) })
				check.Must(net.ExcludeNode(ctx, targetNode, false))
				expectBalancerTraffic(ctx, net, svc, &addresses, "the node is no longer excluded", func() check.Want { return wantResponsesViaBalancer(net, probes, pods...) })
			}, spec.ProxyLoadBalancerNodeExclusion)
		})
})

func nodeNameOfPod(name candidate.PodName, pods []candidate.Pod) string {
	return pods[slices.IndexFunc(pods, func(p candidate.Pod) bool { return p.PodName == name })].Node
}
