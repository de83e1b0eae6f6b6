package apischema

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

func createWithPorts(ctx context.Context, cp *check.ControlPlane, ports ...corev1.ServicePort) check.Response {
	ginkgo.GinkgoHelper()
	return cp.Create(ctx, check.Service(cp.Name("ports"), check.WithPorts(ports...)))
}

// expectAcceptedWithControl asserts that a Service built with option is accepted, and returns it. After a rejection, it creates a control
// Service: a similar one, built with control, that lacks the value under test. If the control Service is rejected too, or the optional
// valid function returns false for it, the first rejection had an unrelated cause and the check is inconclusive.
func expectAcceptedWithControl(ctx context.Context, cp *check.ControlPlane, option, control check.ServiceOption, valid func(*corev1.Service) bool) *corev1.Service {
	ginkgo.GinkgoHelper()
	a := cp.Create(ctx, check.Service(cp.Name("tried"), option))
	if a.Accepted() {
		check.Asserted()
		return a.Service
	}
	if c := cp.Create(ctx, check.Service(cp.Name("control"), control)); !c.Accepted() || valid != nil && !valid(c.Service) {
		check.Abort("the Service was rejected for an unrelated reason (%s): a control Service without the tested value also failed (%s)", a, c)
	}
	Expect(a).To(check.BeAccepted())
	return nil
}

// createWithJSONPorts creates a Service whose ports are the given raw JSON, for values that the Go type cannot express.
func createWithJSONPorts(ctx context.Context, cp *check.ControlPlane, ports string) check.Response {
	ginkgo.GinkgoHelper()
	body := fmt.Appendf(nil, `{"apiVersion":"v1","kind":"Service","metadata":{"name":%q},"spec":{"ports":%s}}`, cp.Name("ports"), ports)
	return cp.Do(ctx, http.MethodPost, servicesPath(cp), "application/json", body)
}

func portsWithNames(names ...string) []corev1.ServicePort {
	var ports []corev1.ServicePort
	for i, name := range names {
		ports = append(ports, check.Port(name, corev1.ProtocolTCP, int32(80+i), 0))
	}
	return ports
}

func portWithTarget(target intstr.IntOrString) corev1.ServicePort {
	return corev1.ServicePort{Port: 80, TargetPort: target}
}

func portWithAppProtocol(appProtocol string) corev1.ServicePort {
	return corev1.ServicePort{Port: 80, AppProtocol: new(appProtocol)}
}

func expectAppProtocolsKept(ctx context.Context, cp *check.ControlPlane, appProtocols ...string) {
	ginkgo.GinkgoHelper()
	for _, p := range appProtocols {
		a := createWithPorts(ctx, cp, portWithAppProtocol(p))
		Expect(a).To(check.BeAccepted(), "appProtocol %q", p)
		Expect(check.Field(a.Service, "spec.ports[0].appProtocol")).To(HaveValue(Equal(p)), "appProtocol %q", p)
	}
}

var _ = ginkgo.Describe("ports", func() {
	check.It(spec.APIPortsList, "stores ports as they were sent and in the same order", func(ctx context.Context, cp *check.ControlPlane) {
		for _, n := range []int{1, 2, 100} {
			var sent []corev1.ServicePort
			for _, i := range cp.Rand().Perm(n) {
				protocol := []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP}[i%2]
				sent = append(sent, check.Port(fmt.Sprintf("p%d", i), protocol, int32(1000+i/2), 2000+i))
			}
			created := cp.Arrange(ctx, check.Service(cp.Name("list"), check.WithPorts(sent...)))
			Expect(check.Field(created, "spec.ports")).To(Equal(sent), "%d ports in the response", n)
			Expect(check.Field(getStoredService(ctx, cp, created.Name), "spec.ports")).To(Equal(sent), "%d ports as stored", n)
		}
	})

	check.It(spec.APIPortsNeeded, "rejects a ClusterIP, NodePort or LoadBalancer Service without ports", func(ctx context.Context, cp *check.ControlPlane) {
		for _, o := range []check.ServiceOption{
			check.OfType(corev1.ServiceTypeClusterIP), check.OfType(corev1.ServiceTypeNodePort), asLoadBalancer(),
		} {
			svc := check.Service(cp.Name("bare"), o, check.WithPorts())
			Expect(cp.Create(ctx, svc)).To(check.BeInvalid("spec.ports"), "type %s", svc.Spec.Type)
			cp.NotStored(ctx, svc.Name)
		}
	})

	check.It(spec.APIPortsNeeded, "accepts a headless Service without ports", func(ctx context.Context, cp *check.ControlPlane) {
		withPort := check.WithPorts(check.Port("", corev1.ProtocolTCP, 80, 0))
		headless := func(more check.ServiceOption) check.ServiceOption {
			return check.With(func(s *corev1.Service) { check.Headless()(s); more(s) })
		}
		expectAcceptedWithControl(ctx, cp, headless(check.WithPorts()), headless(withPort), func(s *corev1.Service) bool { return s.Spec.ClusterIP == corev1.ClusterIPNone })
	})

	check.It(spec.APIPortsNeeded, "accepts an ExternalName Service without ports", func(ctx context.Context, cp *check.ControlPlane) {
		alias := check.ExternalName("example.com")
		expectAcceptedWithControl(ctx, cp, alias, check.With(func(s *corev1.Service) { alias(s); s.Spec.Ports = portsWithNames("a") }), nil)
	})

	check.It(spec.APIPortsDistinct, "rejects two ports with the same number and protocol", func(ctx context.Context, cp *check.ControlPlane) {
		twice := []corev1.ServicePort{check.Port("a", corev1.ProtocolTCP, 53, 0), check.Port("b", corev1.ProtocolTCP, 53, 0)}
		Expect(createWithPorts(ctx, cp, twice...)).To(check.BeInvalid("spec.ports[1]"), "on create")
		svc := cp.Arrange(ctx, check.Service("once"))
		svc.Spec.Ports = append(twice[:1:1], check.Port("b", "", 53, 0)) // an empty protocol defaults to TCP, so this port is a duplicate
		Expect(cp.Update(ctx, svc)).To(check.BeInvalid("spec.ports[1]"), "on update")
	})

	check.It(spec.APIPortsDistinct, "accepts ports with the same number and different protocols", func(ctx context.Context, cp *check.ControlPlane) {
		a := createWithPorts(ctx, cp, check.Port("a", corev1.ProtocolTCP, 53, 0), check.Port("b", corev1.ProtocolUDP, 53, 0), check.Port("c", corev1.ProtocolSCTP, 53, 0))
		Expect(a).To(check.BeAccepted())
	})

	check.It(spec.APIPortRequired, "rejects an entry in ports without a port number", func(ctx context.Context, cp *check.ControlPlane) {
		Expect(createWithJSONPorts(ctx, cp, `[{"name":"a","protocol":"TCP"}]`)).To(check.BeInvalid("spec.ports[0].port"))
	})

	check.It(spec.APIPortValues, "accepts the port numbers 1 and 65535", func(ctx context.Context, cp *check.ControlPlane) {
		for _, port := range []int32{1, 65535} {
			a := createWithPorts(ctx, cp, corev1.ServicePort{Port: port})
			Expect(a).To(check.BeAccepted(), "port %d", port)
			Expect(check.Field(a.Service, "spec.ports[0].port")).To(Equal(port))
		}
	})

	check.It(spec.APIPortValues, "rejects a port number outside 1 to 65535 or given as a string", func(ctx context.Context, cp *check.ControlPlane) {
		Expect(createWithJSONPorts(ctx, cp, `[{"port":"80"}]`)).To(check.BeRefusedWith(http.StatusBadRequest, metav1.StatusReasonBadRequest), `port "80"`)
		for _, port := range []int32{-1, 0, 65536} {
			Expect(createWithPorts(ctx, cp, corev1.ServicePort{Port: port})).To(check.BeInvalid("spec.ports[0].port"), "port %d", port)
		}
	})
})

var _ = ginkgo.Describe("the protocol of a port", func() {
	check.It(spec.APIPortProtocolValues, "accepts TCP, UDP and SCTP as the protocol of a port", func(ctx context.Context, cp *check.ControlPlane) {
		for _, p := range []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP, corev1.ProtocolSCTP} {
			a := createWithPorts(ctx, cp, corev1.ServicePort{Protocol: p, Port: 80})
			Expect(a).To(check.BeAccepted(), "protocol %s", p)
			Expect(check.Field(a.Service, "spec.ports[0].protocol")).To(Equal(p))
		}
	})

	check.It(spec.APIPortProtocolValues, "rejects a port protocol other than TCP, UDP or SCTP", func(ctx context.Context, cp *check.ControlPlane) {
		for _, p := range []corev1.Protocol{"tcp", "udp", "ICMP", "HTTP"} {
			Expect(createWithPorts(ctx, cp, corev1.ServicePort{Protocol: p, Port: 80})).To(check.BeInvalid("spec.ports[0].protocol"), "protocol %s", p)
		}
	})

	check.It(spec.APIPortProtocolDefault, "defaults the protocol of a port to TCP", func(ctx context.Context, cp *check.ControlPlane) {
		for _, ports := range []string{`[{"port":80}]`, `[{"port":80,"protocol":""}]`} {
			a := createWithJSONPorts(ctx, cp, ports)
			Expect(a).To(check.BeAccepted(), "ports %s", ports)
			Expect(check.Field(a.Service, "spec.ports[0].protocol")).To(Equal(corev1.ProtocolTCP), "ports %s", ports)
		}
	})
})

var _ = ginkgo.Describe("the name of a port", func() {
	check.It(spec.APIPortNameSyntax, "accepts a port name that is a DNS label", func(ctx context.Context, cp *check.ControlPlane) {
		for _, name := range []string{"a", "a-b", "1a", "80", strings.Repeat("a", 63)} {
			Expect(createWithPorts(ctx, cp, portsWithNames(name)...)).To(check.BeAccepted(), "name %q", name)
		}
	})

	check.It(spec.APIPortNameSyntax, "rejects a port name that is not a DNS label", func(ctx context.Context, cp *check.ControlPlane) {
		for _, name := range []string{"A", "a_b", "a.b", "a b", "-a", "a-", strings.Repeat("a", 64)} {
			Expect(createWithPorts(ctx, cp, portsWithNames(name)...)).To(check.BeInvalid("spec.ports[0].name"), "name %q", name)
		}
	})

	check.It(spec.APIPortNamesUnique, "rejects two ports with the same name", func(ctx context.Context, cp *check.ControlPlane) {
		Expect(createWithPorts(ctx, cp, portsWithNames("a", "b", "a")...)).To(check.BeInvalid("spec.ports[2].name"))
	})

	check.It(spec.APIPortNameOptional, "accepts an unnamed port when it is the only port", func(ctx context.Context, cp *check.ControlPlane) {
		expectAcceptedWithControl(ctx, cp, check.WithPorts(portsWithNames("")...), check.WithPorts(portsWithNames("a")...), nil)
	})

	check.It(spec.APIPortNameOptional, "rejects an unnamed port when the Service has several ports", func(ctx context.Context, cp *check.ControlPlane) {
		a := cp.Create(ctx, check.Service("one", check.WithPorts(portsWithNames("a")...)))
		if !a.Accepted() {
			check.Abort("the Service is rejected regardless of its port names: %s", a)
		}
		svc := a.Service
		a = cp.Create(ctx, check.Service(cp.Name("two"), check.WithPorts(portsWithNames("a", "")...)))
		Expect(a).To(check.BeInvalid("spec.ports[1].name"), "on create")
		svc.Spec.Ports = portsWithNames("", "b")
		Expect(cp.Update(ctx, svc)).To(check.BeInvalid("spec.ports[0].name"), "on update")
	})
})

var _ = ginkgo.Describe("targetPort", func() {
	check.It(spec.APITargetPortKinds, "stores targetPort as the number or name that was sent", func(ctx context.Context, cp *check.ControlPlane) {
		for _, target := range []intstr.IntOrString{intstr.FromInt32(8080), intstr.FromString("http")} {
			a := createWithPorts(ctx, cp, portWithTarget(target))
			Expect(a).To(check.BeAccepted(), "targetPort %v", target)
			Expect(check.Field(a.Service, "spec.ports[0].targetPort")).To(Equal(target))
		}
	})

	check.It(spec.APITargetPortNumber, "accepts the targetPort numbers 1 and 65535", func(ctx context.Context, cp *check.ControlPlane) {
		for _, n := range []int32{1, 65535} {
			Expect(createWithPorts(ctx, cp, portWithTarget(intstr.FromInt32(n)))).To(check.BeAccepted(), "targetPort %d", n)
		}
	})

	check.It(spec.APITargetPortNumber, "rejects a targetPort number that is negative or above 65535", func(ctx context.Context, cp *check.ControlPlane) {
		for _, n := range []int32{-1, 65536} {
			Expect(createWithPorts(ctx, cp, portWithTarget(intstr.FromInt32(n)))).To(check.BeInvalid("spec.ports[0].targetPort"), "targetPort %d", n)
		}
	})

	check.It(spec.APITargetPortName, "accepts a targetPort name that is a valid IANA service name", func(ctx context.Context, cp *check.ControlPlane) {
		for _, name := range []string{"a", "http", "1a", "a-1-b", strings.Repeat("a", 15)} {
			Expect(createWithPorts(ctx, cp, portWithTarget(intstr.FromString(name)))).To(check.BeAccepted(), "targetPort %q", name)
		}
	})

	check.It(spec.APITargetPortName, "rejects a targetPort name that is not a valid IANA service name", func(ctx context.Context, cp *check.ControlPlane) {
		for _, name := range []string{"HTTP", "80", "a--b", "-a", "a-", "a_b", "a.b", strings.Repeat("a", 16)} {
			Expect(createWithPorts(ctx, cp, portWithTarget(intstr.FromString(name)))).To(check.BeInvalid("spec.ports[0].targetPort"), "targetPort %q", name)
		}
	})

	check.It(spec.APITargetPortDefault, "defaults targetPort to the value of port", func(ctx context.Context, cp *check.ControlPlane) {
		for _, target := range []string{``, `,"targetPort":0`, `,"targetPort":""`} {
			a := createWithJSONPorts(ctx, cp, `[{"name":"a","port":80,"targetPort":8080},{"name":"b","port":443`+target+`}]`)
			Expect(a).To(check.BeAccepted(), "port 443%s", target)
			Expect(check.Field(a.Service, "spec.ports[1].targetPort")).To(Equal(intstr.FromInt32(443)), "port 443%s", target)
		}
	})

	check.It(spec.APITargetPortHeadless, "accepts a targetPort that differs from port on a headless Service", func(ctx context.Context, cp *check.ControlPlane) {
		for _, target := range []int{0, 80, 8080} {
			a := cp.Create(ctx, check.Service(cp.Name("headless"), check.Headless(), check.WithPorts(check.Port("", corev1.ProtocolTCP, 80, target))))
			Expect(a).To(check.BeAccepted(), "targetPort %d", target)
		}
	})
})

var _ = ginkgo.Describe("appProtocol", func() {
	check.It(spec.APIAppProtocolSyntax, "accepts an appProtocol that has the syntax of a label key", func(ctx context.Context, cp *check.ControlPlane) {
		expectAppProtocolsKept(ctx, cp, "HTTP", "a_b.c", strings.Repeat("a", 63), "example.com/x", domainOfLength(253)+"/x")
	})

	check.It(spec.APIAppProtocolSyntax, "rejects an appProtocol that does not have the syntax of a label key", func(ctx context.Context, cp *check.ControlPlane) {
		for _, p := range []string{"", "a b", "http*", "-a", "/x", "a/", "a/b/c", "Upper.com/x", strings.Repeat("a", 64), domainOfLength(254) + "/x"} {
			Expect(createWithPorts(ctx, cp, portWithAppProtocol(p))).To(check.BeInvalid("spec.ports[0].appProtocol"), "appProtocol %q", p)
		}
	})

	check.It(spec.APIAppProtocolStandardNames, "accepts an IANA service name as appProtocol", func(ctx context.Context, cp *check.ControlPlane) {
		expectAppProtocolsKept(ctx, cp, "http", "https", "dns-sec", "h323hostcall")
	})

	check.It(spec.APIAppProtocolKubernetesNames, "accepts kubernetes.io/h2c, kubernetes.io/ws and kubernetes.io/wss as appProtocol", func(ctx context.Context, cp *check.ControlPlane) {
		expectAppProtocolsKept(ctx, cp, "kubernetes.io/h2c", "kubernetes.io/ws", "kubernetes.io/wss")
	})

	check.It(spec.APIAppProtocolPrefixedNames, "accepts an appProtocol with an implementation-defined prefix", func(ctx context.Context, cp *check.ControlPlane) {
		expectAppProtocolsKept(ctx, cp, "mycompany.com/my-custom-protocol")
	})
})

func domainOfLength(n int) string {
	const suffix = ".example"
	return strings.Repeat("a", n-len(suffix)) + suffix
}
