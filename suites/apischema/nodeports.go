package apischema

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

const nodePortPath = "spec.ports[0].nodePort"

// withNodePort makes the Service a NodePort Service with one port, which requests this node port. 0 lets the server allocate it.
func withNodePort(port int32) check.ServiceOption {
	return check.With(func(s *corev1.Service) {
		s.Spec.Type, s.Spec.Ports = corev1.ServiceTypeNodePort, []corev1.ServicePort{{Port: 80, NodePort: port}}
	})
}

func withNodePorts(ports ...int32) check.ServiceOption {
	return check.With(func(s *corev1.Service) {
		s.Spec.Type, s.Spec.Ports = corev1.ServiceTypeNodePort, nil
		for i, p := range ports {
			s.Spec.Ports = append(s.Spec.Ports, corev1.ServicePort{Name: fmt.Sprintf("p%d", i), Port: int32(80 + i), NodePort: p})
		}
	})
}

// expectNodePortInUse asserts that another Service cannot get the node port. A failure is reported against the requirement
// spec.APINodePortInUse, not the requirement of the calling check, and the check continues.
func expectNodePortInUse(ctx context.Context, cp *check.ControlPlane, port int32, because string) {
	ginkgo.GinkgoHelper()
	check.Probing(spec.APINodePortInUse, func() { expectNodePortRejected(ctx, cp, port, because) })
}

func expectNodePortRejected(ctx context.Context, cp *check.ControlPlane, port int32, because string) {
	ginkgo.GinkgoHelper()
	a := cp.Create(ctx, check.Service(cp.Name("second"), withNodePort(port)))
	Expect(a).To(check.BeRefusedNodePort(), "node port %d must be in use: %s", port, because)
}

func expectNodePortFree(ctx context.Context, cp *check.ControlPlane, port int32, because string) {
	ginkgo.GinkgoHelper()
	a := cp.Create(ctx, check.Service(cp.Name("next"), withNodePort(port)))
	Expect(a).To(check.BeAccepted(), "node port %d must be free: %s", port, because)
}

// expectNodePortsAllocated asserts that the ports of svc have distinct node ports within the node port range.
func expectNodePortsAllocated(cp *check.ControlPlane, svc *corev1.Service) {
	ginkgo.GinkgoHelper()
	first, last := cp.NodePorts()
	seen := map[int32]bool{}
	for _, p := range svc.Spec.Ports {
		Expect(p.NodePort).To(And(BeNumerically(">=", first), BeNumerically("<=", last)), "the node port of port %d", p.Port)
		Expect(seen[p.NodePort], check.As("ports with node port %d", p.NodePort).Expected("one").Observed("two")).To(BeFalse(), "node port %d was allocated twice", p.NodePort)
		seen[p.NodePort] = true
	}
}

func outOfRangeNodePorts(cp *check.ControlPlane) []int32 {
	first, last := cp.NodePorts()
	return slices.DeleteFunc([]int32{-1, int32(first - 1), int32(last + 1)}, func(port int32) bool { return port == 0 }) // drop 0, which is valid because it means unset
}

var _ = ginkgo.Describe("a node port that nobody names", func() {
	check.It(spec.APINodePortAssigned, "allocates a node port to each port of a new NodePort or LoadBalancer Service", func(ctx context.Context, cp *check.ControlPlane) {
		for _, o := range []check.ServiceOption{check.OfType(corev1.ServiceTypeNodePort), asLoadBalancer()} {
			svc := cp.Arrange(ctx, check.Service(cp.Name("new"), withNodePorts(0, 0, 0), o))
			expectNodePortsAllocated(cp, svc)
			Expect(check.Field(getStoredService(ctx, cp, svc.Name), "spec.ports")).To(Equal(svc.Spec.Ports), "type %s: as stored", svc.Spec.Type)
			expectNodePortInUse(ctx, cp, svc.Spec.Ports[0].NodePort, "it was assigned")
		}
	})

	check.It(spec.APINodePortAssigned, "allocates a node port when an update changes the type to NodePort or adds a port", func(ctx context.Context, cp *check.ControlPlane) {
		svc := cp.Arrange(ctx, check.Service("late"))
		svc.Spec.Type = corev1.ServiceTypeNodePort
		changed := cp.Update(ctx, svc)
		Expect(changed).To(check.BeAccepted(), "after a type change")
		expectNodePortsAllocated(cp, changed.Service)
		svc = changed.Service
		svc.Spec.Ports[0].Name = "p0"
		svc.Spec.Ports = append(svc.Spec.Ports, check.Port("p1", corev1.ProtocolTCP, 81, 0))
		changed = cp.Update(ctx, svc)
		Expect(changed).To(check.BeAccepted(), "a new port")
		expectNodePortsAllocated(cp, changed.Service)
	})
})

var _ = ginkgo.Describe("a node port that the client names", func() {
	check.It(spec.APINodePortChosen, "assigns the nodePort that the client requests on create", func(ctx context.Context, cp *check.ControlPlane) {
		ports := cp.FreeNodePorts(ctx, 2)
		a := cp.Create(ctx, check.Service("chosen", withNodePorts(ports[0], 0, ports[1])))
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.ports[0].nodePort")).To(Equal(ports[0]))
		Expect(check.Field(a.Service, "spec.ports[2].nodePort")).To(Equal(ports[1]))
		expectNodePortsAllocated(cp, a.Service)
	})

	check.It(spec.APINodePortChosen, "assigns the requested nodePort in an update that also needs a dynamically allocated one", check.NodePorts("30000-30063"),
		func(ctx context.Context, cp *check.ControlPlane) {
			first, last := cp.NodePorts()
			cp.Arrange(ctx, check.Service("filler", withNodePorts(make([]int32, last-first-2)...)))
			svc := cp.Arrange(ctx, check.Service("grows", withNodePorts(0)))
			used := cp.NodePortsInUse(ctx)
			var free []int32
			for port := int32(first); port <= int32(last); port++ {
				if !used[port] {
					free = append(free, port)
				}
			}
			Expect(free).To(HaveLen(2), "free node ports")
			// A buggy server allocates the dynamic port first, and may pick the port that the same update requests explicitly. Requesting each
			// of the two free ports in turn exposes that bug at least half of the time, whichever port the server prefers.
			for range check.TrialsUntil(0.75) {
				for i, requested := range free {
					wanted := svc.DeepCopy()
					wanted.Spec.Ports = append(wanted.Spec.Ports, check.Port("drawn", corev1.ProtocolTCP, 81, 0), check.Port("named", corev1.ProtocolTCP, 82, 0))
					wanted.Spec.Ports[2].NodePort = requested
					a := cp.Update(ctx, wanted)
					Expect(a).To(check.BeAccepted(), "node ports %v are free, and %d is requested", free, requested)
					Expect([]int32{a.Service.Spec.Ports[1].NodePort, a.Service.Spec.Ports[2].NodePort}).To(Equal([]int32{free[1-i], requested}), "the dynamically allocated node port and the requested one")
					a.Service.Spec.Ports = a.Service.Spec.Ports[:1]
					a = cp.Update(ctx, a.Service)
					Expect(a).To(check.BeAccepted(), "an update that removes the added ports")
					svc = a.Service
				}
			}
		})

	check.It(spec.APINodePortOutOfRange, "rejects a new Service with a nodePort outside the node port range", func(ctx context.Context, cp *check.ControlPlane) {
		for _, port := range outOfRangeNodePorts(cp) {
			svc := check.Service(cp.Name("outside"), withNodePort(port))
			Expect(cp.Create(ctx, svc)).To(check.BeRefusedNodePort(), "node port %d", port)
		}
	})

	check.It(spec.APINodePortOutOfRange, "rejects an update to a nodePort outside the node port range", func(ctx context.Context, cp *check.ControlPlane) {
		svc := cp.Arrange(ctx, check.Service("outside", withNodePort(0)))
		for _, port := range outOfRangeNodePorts(cp) {
			wanted := svc.DeepCopy()
			wanted.Spec.Ports[0].NodePort = port
			Expect(cp.Update(ctx, wanted)).To(check.BeRefusedNodePort(), "node port %d", port)
		}
		expectServiceUnchanged(ctx, cp, svc)
	})

	check.It(spec.APINodePortInUse, "rejects a new Service with a nodePort that a Service in any namespace uses", func(ctx context.Context, cp *check.ControlPlane) {
		taken := cp.Arrange(ctx, check.Service("owner", withNodePort(0))).Spec.Ports[0].NodePort
		expectNodePortInUse(ctx, cp, taken, "a Service in the same namespace uses it")
		elsewhere := check.Service("second", check.InNamespace(cp.NewNamespace(ctx)), withNodePort(taken))
		Expect(cp.Create(ctx, elsewhere)).To(check.BeRefusedNodePort(), "a Service in another namespace uses node port %d", taken)
	})

	check.It(spec.APINodePortInUse, "rejects an update to a nodePort that another Service uses", func(ctx context.Context, cp *check.ControlPlane) {
		taken := cp.Arrange(ctx, check.Service("owner", withNodePort(0))).Spec.Ports[0].NodePort
		svc := cp.Arrange(ctx, check.Service("second", withNodePort(0)))
		wanted := svc.DeepCopy()
		wanted.Spec.Ports[0].NodePort = taken
		Expect(cp.Update(ctx, wanted)).To(check.BeRefusedNodePort())
		expectServiceUnchanged(ctx, cp, svc)
	})

	check.It(spec.APINodePortDistinct, "rejects a new Service with the same nodePort on two TCP ports", func(ctx context.Context, cp *check.ControlPlane) {
		port := cp.FreeNodePorts(ctx, 1)[0]
		Expect(cp.Create(ctx, check.Service("twice", withNodePorts(port, port)))).To(check.BeRefusedNodePort())
		cp.NotStored(ctx, "twice")
	})

	check.It(spec.APINodePortDistinct, "rejects an update that sets the same nodePort on two TCP ports", func(ctx context.Context, cp *check.ControlPlane) {
		svc := cp.Arrange(ctx, check.Service("twice", withNodePorts(0, 0)))
		wanted := svc.DeepCopy()
		wanted.Spec.Ports[1].NodePort = svc.Spec.Ports[0].NodePort
		Expect(cp.Update(ctx, wanted)).To(check.BeRefusedNodePort())
		expectServiceUnchanged(ctx, cp, svc)
	})

	check.It(spec.APINodePortClientError, "returns a client error for a new Service whose nodePort is repeated or in use", func(ctx context.Context, cp *check.ControlPlane) {
		port := cp.FreeNodePorts(ctx, 1)[0]
		Expect(cp.Create(ctx, check.Service("twice", withNodePorts(port, port)))).To(check.BeRefused())
		taken := cp.Arrange(ctx, check.Service("owner", withNodePort(0))).Spec.Ports[0].NodePort
		Expect(cp.Create(ctx, check.Service("second", withNodePort(taken)))).To(check.BeRefused())
	})

	check.It(spec.APINodePortClientError, "returns a client error for an update that sets the same nodePort on two TCP ports", func(ctx context.Context, cp *check.ControlPlane) {
		svc := cp.Arrange(ctx, check.Service("twice", withNodePorts(0, 0)))
		svc.Spec.Ports[1].NodePort = svc.Spec.Ports[0].NodePort
		Expect(cp.Update(ctx, svc)).To(check.BeRefused())
	})

	check.It(spec.APINodePortShared, "accepts the same nodePort for TCP and UDP on one port number", func(ctx context.Context, cp *check.ControlPlane) {
		port := cp.FreeNodePorts(ctx, 1)[0]
		ports := []corev1.ServicePort{{Name: "t", Protocol: corev1.ProtocolTCP, Port: 53, NodePort: port}, {Name: "u", Protocol: corev1.ProtocolUDP, Port: 53, NodePort: port}}
		Expect(cp.Create(ctx, check.Service("dns", withNodePort(0), check.WithPorts(ports...)))).To(check.BeAccepted())
	})
})

var _ = ginkgo.Describe("node ports of several protocols", func() {
	check.It(spec.APINodePortShared, "allocates the same node port to TCP and UDP on one port number", func(ctx context.Context, cp *check.ControlPlane) {
		svc := cp.Arrange(ctx, check.Service("dns", withNodePort(0),
			check.WithPorts(check.Port("t", corev1.ProtocolTCP, 53, 0), check.Port("u", corev1.ProtocolUDP, 53, 0))))
		Expect(check.Field(svc, "spec.ports[0].nodePort")).NotTo(BeZero())
		Expect(check.Field(svc, "spec.ports[1].nodePort")).To(Equal(svc.Spec.Ports[0].NodePort))
	})
})

var _ = ginkgo.Describe("a node port that is not needed", func() {
	check.It(spec.APINodePortUnneeded, "rejects a nodePort on a Service of type ClusterIP", func(ctx context.Context, cp *check.ControlPlane) {
		port := cp.FreeNodePorts(ctx, 1)[0]
		for _, o := range []check.ServiceOption{check.OfType(""), check.OfType(corev1.ServiceTypeClusterIP), check.Headless()} {
			svc := check.Service(cp.Name("inside"), withNodePort(port), check.OfType(""), o)
			Expect(cp.Create(ctx, svc)).To(check.BeInvalid(nodePortPath), "type %q, clusterIP %q", svc.Spec.Type, svc.Spec.ClusterIP)
			cp.NotStored(ctx, svc.Name)
		}
	})

	check.It(spec.APINodePortUnneeded, "rejects a nodePort on a Service of type ExternalName", func(ctx context.Context, cp *check.ControlPlane) {
		port := cp.FreeNodePorts(ctx, 1)[0]
		svc := check.Service("alias", check.ExternalName("example.com"), check.WithPorts(corev1.ServicePort{Port: 80, NodePort: port}))
		Expect(cp.Create(ctx, svc)).To(check.BeInvalid(nodePortPath))
	})
})

var _ = ginkgo.Describe("a node port in use", func() {
	check.It(spec.APINodePortOwner, "keeps a node port allocated when an ExternalName Service that also specifies it is deleted", func(ctx context.Context, cp *check.ControlPlane) {
		taken := cp.Arrange(ctx, check.Service("owner", withNodePort(0))).Spec.Ports[0].NodePort
		stranger := check.Service("stranger", check.ExternalName("example.com"), check.WithPorts(corev1.ServicePort{Port: 80, NodePort: taken}))
		if cp.Create(ctx, stranger).Accepted() {
			Expect(cp.Delete(ctx, "stranger")).To(check.BeAccepted())
		}
		expectNodePortRejected(ctx, cp, taken, "its Service exists")
	})

	check.It(spec.APINodePortOwner, "keeps a node port allocated when the Service that used it previously is deleted", func(ctx context.Context, cp *check.ControlPlane) {
		port := cp.FreeNodePorts(ctx, 1)[0]
		cp.Arrange(ctx, check.Service("former", withNodePort(port)))
		Expect(cp.MergePatch(ctx, "former", `{"spec":{"type":"ClusterIP","externalTrafficPolicy":null}}`)).To(check.BeAccepted())
		cp.Arrange(ctx, check.Service("owner", withNodePort(port)))
		Expect(cp.Delete(ctx, "former")).To(check.BeAccepted())
		expectNodePortRejected(ctx, cp, port, "its new Service exists")
	})

	check.It(spec.APINodePortOwner, "keeps the node port of a deleted Service allocated until its finalizers are removed", func(ctx context.Context, cp *check.ControlPlane) {
		port := cp.FreeNodePorts(ctx, 1)[0]
		svc := check.Service("leaving", withNodePort(port))
		svc.Finalizers = []string{"service-conformance.example/hold"}
		cp.Arrange(ctx, svc)
		Expect(cp.Delete(ctx, "leaving")).To(check.BeAccepted())
		expectNodePortRejected(ctx, cp, port, "its Service has not been removed yet")
		Expect(cp.MergePatch(ctx, "leaving", `{"metadata":{"finalizers":null}}`)).To(check.BeAccepted())
		Expect(cp.Get(ctx, "leaving")).To(check.BeRefusedWith(http.StatusNotFound, metav1.StatusReasonNotFound))
		expectNodePortFree(ctx, cp, port, "its Service was deleted")
	})
})

var _ = ginkgo.Describe("an update of a Service with node ports", func() {
	for _, to := range []struct {
		kind  corev1.ServiceType
		patch string
	}{
		{corev1.ServiceTypeClusterIP, `{"spec":{"type":"ClusterIP","externalTrafficPolicy":null}}`},
		{corev1.ServiceTypeExternalName, `{"spec":{"type":"ExternalName","externalName":"example.com","externalTrafficPolicy":null}}`},
	} {
		check.It(spec.APINodePortCleared, fmt.Sprintf("clears every nodePort on a change from NodePort to %s", to.kind), func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("changing", withNodePorts(0, 0)))
			a := cp.MergePatch(ctx, "changing", to.patch)
			Expect(a).To(check.BeAccepted())
			Expect(check.Field(a.Service, "spec.ports")).To(HaveLen(2))
			for _, p := range a.Service.Spec.Ports {
				Expect(p.NodePort).To(BeZero(), "the node port of port %d", p.Port)
			}
		})

		check.It(spec.APINodePortCleared, fmt.Sprintf("releases the node port on a change from NodePort to %s", to.kind), func(ctx context.Context, cp *check.ControlPlane) {
			port := cp.FreeNodePorts(ctx, 1)[0]
			cp.Arrange(ctx, check.Service("changing", withNodePort(port)))
			Expect(cp.MergePatch(ctx, "changing", to.patch)).To(check.BeAccepted())
			expectNodePortFree(ctx, cp, port, "its Service no longer needs it")
		})
	}

	check.It(spec.APINodePortKept, "keeps the allocated node ports when an update omits them", func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("applied", withNodePorts(0, 0)))
		again := cp.Update(ctx, check.Service("applied", withNodePorts(0, 0)))
		Expect(again).To(check.BeAccepted())
		Expect(check.Field(again.Service, "spec.ports")).To(Equal(before.Spec.Ports))
		grown := cp.Update(ctx, check.Service("applied", withNodePorts(0, 0), asLoadBalancer()))
		Expect(grown).To(check.BeAccepted(), "a change to type LoadBalancer")
		Expect(check.Field(grown.Service, "spec.ports")).To(Equal(before.Spec.Ports), "after a change to type LoadBalancer")
	})

	check.It(spec.APINodePortKept, "keeps the allocated node ports when an update omits them and adds a port", func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("applied", withNodePorts(0, 0)))
		grown := cp.Update(ctx, check.Service("applied", withNodePorts(0, 0, 0)))
		Expect(grown).To(check.BeAccepted())
		Expect(check.Field(grown.Service, "spec.ports")).To(HaveLen(3))
		Expect(grown.Service.Spec.Ports[:2], check.As("the first two of spec.ports, which existed before the update").Got(grown)).To(Equal(before.Spec.Ports))
		Expect(check.Field(grown.Service, "spec.ports[2].nodePort")).NotTo(BeZero(), "the node port of the port that was added")
	})

	check.It(spec.APINodePortChanged, "assigns the new nodePort that an update requests", func(ctx context.Context, cp *check.ControlPlane) {
		wanted := cp.FreeNodePorts(ctx, 1)[0]
		cp.Arrange(ctx, check.Service("changing", withNodePort(0)))
		a := cp.Update(ctx, check.Service("changing", withNodePort(wanted)))
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.ports[0].nodePort")).To(Equal(wanted))
		expectNodePortInUse(ctx, cp, wanted, "an update allocated it")
	})

	check.It(spec.APINodePortChanged, "releases the old node port when an update changes nodePort", func(ctx context.Context, cp *check.ControlPlane) {
		ports := cp.FreeNodePorts(ctx, 2)
		cp.Arrange(ctx, check.Service("changing", withNodePort(ports[0])))
		Expect(cp.Update(ctx, check.Service("changing", withNodePort(ports[1])))).To(check.BeAccepted())
		expectNodePortFree(ctx, cp, ports[0], "an update replaced it")
	})
})

var _ = ginkgo.Describe("a request that is refused", func() {
	check.It(spec.APINodePortRefusedWhole, "leaves a requested nodePort free when a create is rejected because another one is in use", func(ctx context.Context, cp *check.ControlPlane) {
		ports := cp.FreeNodePorts(ctx, 2)
		cp.Arrange(ctx, check.Service("owner", withNodePort(ports[1])))
		Expect(cp.Create(ctx, check.Service("refused", withNodePorts(ports...)))).To(check.BeRefusedNodePort())
		expectNodePortFree(ctx, cp, ports[0], "the Service that requested it was rejected")
	})

	check.It(spec.APINodePortRefusedWhole, "leaves a requested nodePort free when a create is rejected for an invalid field", func(ctx context.Context, cp *check.ControlPlane) {
		port := cp.FreeNodePorts(ctx, 1)[0]
		Expect(cp.Create(ctx, check.Service("refused", withNodePort(port), withAffinity("Cookie")))).To(check.BeInvalid("spec.sessionAffinity"))
		expectNodePortFree(ctx, cp, port, "the Service that requested it was rejected")
	})

	check.It(spec.APINodePortRefusedWhole, "keeps the old node port and leaves the new one free when an update is rejected", func(ctx context.Context, cp *check.ControlPlane) {
		ports := cp.FreeNodePorts(ctx, 2)
		before := cp.Arrange(ctx, check.Service("steady", withNodePort(ports[0])))
		Expect(cp.Update(ctx, check.Service("steady", withNodePort(ports[1]), withAffinity("Cookie")))).To(check.BeInvalid("spec.sessionAffinity"))
		expectServiceUnchanged(ctx, cp, before)
		expectNodePortInUse(ctx, cp, ports[0], "the update was rejected")
		expectNodePortFree(ctx, cp, ports[1], "the update that requested it was rejected")
	})
})
