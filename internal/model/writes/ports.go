package writes

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/service-conformance/conformance/framework/spec"
)

const anyNodePortText = "an allocated node port"

func (c *comparison) comparePorts() {
	c.compareHealthCheckPort()
	sent, got := c.sent.Ports, c.got.Ports
	if len(sent) != len(got) {
		if hasClusterIP(c.got) { // a server may drop the ports of an ExternalName Service
			c.expectAsSent("spec.ports", c.old.Ports, sent, got)
		}
		return
	}
	if want, names := portNames(sent), portNames(got); !slices.Equal(want, names) && slices.Equal(slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(names))) {
		c.expect("spec.ports", want, names, "in this order", spec.APIPortsList)
		sent = slices.SortedFunc(slices.Values(sent), func(a, b corev1.ServicePort) int { return slices.Index(names, a.Name) - slices.Index(names, b.Name) })
	}
	oldNames := portNames(c.old.Ports)
	for i := range sent {
		before := len(c.differences)
		c.comparePort(elementOrZero(c.old.Ports, slices.Index(oldNames, sent[i].Name)), sent[i], got[i])
		for k := before; k < len(c.differences); k++ {
			c.differences[k].Field = fmt.Sprintf("spec.ports[%d].%s", i, c.differences[k].Field)
		}
	}
}

func portNames(ports []corev1.ServicePort) (names []string) {
	for _, p := range ports {
		names = append(names, p.Name)
	}
	return names
}

// comparePort compares one entry of spec.ports. The parameter old is the entry that had the same name before the write.
func (c *comparison) comparePort(old, sent, got corev1.ServicePort) {
	c.expectAsSent("name", old.Name, sent.Name, got.Name)
	c.expectAsSent("port", old.Port, sent.Port, got.Port)
	c.expectAsSent("appProtocol", old.AppProtocol, sent.AppProtocol, got.AppProtocol)
	c.expectSentOrDefault("protocol", old.Protocol, sent.Protocol, got.Protocol, corev1.ProtocolTCP, spec.APIPortProtocolDefault)
	if sent.TargetPort.IntVal == 0 && sent.TargetPort.StrVal == "" {
		c.expect("targetPort", intstr.FromInt32(got.Port), got.TargetPort, reasonByDefault, spec.APITargetPortDefault)
	} else {
		c.expectAsSent("targetPort", old.TargetPort, sent.TargetPort, got.TargetPort, spec.APITargetPortKinds)
	}
	c.compareNodePort(old.NodePort, sent.NodePort, got.NodePort)
}

func (c *comparison) compareNodePort(old, sent, got int32) {
	const field = "nodePort"
	moved := func(p corev1.ServicePort) bool { return p.NodePort == old }
	switch {
	case !hasNodePorts(c.got):
		if hasNodePorts(c.old) || sent == 0 {
			c.expectCleared(field, old, sent, got, spec.APINodePortCleared, spec.APITypeClusterIP)
		}
	case sent != 0 && !allocatesNodePorts(c.got):
		c.expect(field, sent, got, reasonAsRequested, spec.APILoadBalancerNodePortsExplicit)
	case sent != 0 && sent == old && c.old.Type != c.got.Type:
		c.expect(field, sent, got, reasonAsBefore, spec.APITypeChange)
	case sent != 0:
		c.expectAsSent(field, old, sent, got, spec.APINodePortChosen)
	case !allocatesNodePorts(c.got) && old != 0 && old == got:
		c.expect(field, nil, got, "because the request removed it", spec.APILoadBalancerNodePortsRemoved)
	case !allocatesNodePorts(c.got):
		c.expect(field, nil, got, "because allocateLoadBalancerNodePorts is false", spec.APILoadBalancerNodePortsDisabled)
	case got == 0:
		ofType := spec.APITypeNodePort
		if c.got.Type == corev1.ServiceTypeLoadBalancer {
			ofType = spec.APITypeLoadBalancer
		}
		c.expect(field, anyNodePortText, got, "", c.withTypeChange(spec.APINodePortAssigned, ofType)...)
	case old != 0 && allocatesNodePorts(c.old) && !slices.ContainsFunc(c.sent.Ports, moved):
		c.expect(field, old, got, reasonAsBefore, c.withTypeChange(spec.APINodePortKept)...)
	}
}

func (c *comparison) compareHealthCheckPort() {
	const field = "spec.healthCheckNodePort"
	switch old, sent, got := c.old.HealthCheckNodePort, c.sent.HealthCheckNodePort, c.got.HealthCheckNodePort; {
	case !NeedsHealthCheck(c.got):
		c.expectCleared(field, old, sent, got, spec.APIHealthCheckNodePortCleared, spec.APIHealthCheckNodePortApplies)
	case old != 0 && NeedsHealthCheck(c.old):
		c.expect(field, old, got, reasonAsBefore, spec.APIHealthCheckNodePortImmutable)
	case got == 0:
		c.expect(field, anyNodePortText, got, "", c.withTypeChange(spec.APIHealthCheckNodePortAssigned, spec.APIHealthCheckNodePortApplies)...)
	default:
		c.expect(field, cmp.Or(sent, got), got, reasonAsRequested, spec.APIHealthCheckNodePortChosen)
	}
}
