package dataplane

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/internal/contract"
)

// maxDiagnosisLines limits each section of Diagnose's output, so that the output fits on a screen.
const maxDiagnosisLines = 12

// Diagnose implements candidate.DataPlane. It describes the Service at the given address, its EndpointSlices, and the related proxy
// rules and conntrack entries. The rules and entries come from the nodes that the check added or, if it added none, from the shared nodes.
func (d *dataPlane) Diagnose(ctx context.Context, to netip.AddrPort) (string, error) {
	var b strings.Builder
	all, err := d.cluster.Api.CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{ResourceVersion: "0"})
	if err != nil {
		return "", err
	}
	svc := contract.ServiceAt(all.Items, to)
	if svc == nil {
		fmt.Fprintf(&b, "no Service has %s\n", to)
	} else if err := d.cluster.describeService(ctx, &b, svc); err != nil {
		return "", err
	}
	d.mu.Lock()
	nodes := slices.SortedFunc(maps.Values(d.addedNodes), func(a, b *Node) int { return strings.Compare(a.Name, b.Name) })
	d.mu.Unlock()
	if len(nodes) == 0 {
		nodes = d.cluster.Shared
	}
	for _, n := range nodes {
		rules, err := n.runScript(ctx, printRulesScript(to, svc))
		if err != nil {
			rules += fmt.Sprintf("(%v)\n", err)
		}
		fmt.Fprintf(&b, "%s, rules:\n%s", n.Name, indentAndTruncate(rules, "  none\n"))
	}
	return strings.TrimRight(b.String(), "\n"), nil
}

func (w *World) describeService(ctx context.Context, b *strings.Builder, s *corev1.Service) error {
	var ports []string
	for _, p := range s.Spec.Ports {
		ports = append(ports, fmt.Sprintf("%d/%s to %s", p.Port, p.Protocol, p.TargetPort.String()))
	}
	fmt.Fprintf(b, "Service %s/%s, type %s, ports %s\n", s.Namespace, s.Name, s.Spec.Type, strings.Join(ports, ", "))
	slices, err := w.Api.DiscoveryV1().EndpointSlices(s.Namespace).List(ctx, metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName + "=" + s.Name})
	if err != nil {
		return err
	}
	for _, slice := range slices.Items {
		var list strings.Builder
		for _, e := range slice.Endpoints {
			node := ptr.Deref(e.NodeName, "no node")
			fmt.Fprintf(&list, "  %s on %s, ready %s, serving %s, terminating %s\n", strings.Join(e.Addresses, " "), node,
				formatCondition(e.Conditions.Ready), formatCondition(e.Conditions.Serving), formatCondition(e.Conditions.Terminating))
		}
		fmt.Fprintf(b, "EndpointSlice %s (%s):\n%s", slice.Name, slice.AddressType, indentAndTruncate(list.String(), "  no endpoints\n"))
	}
	return nil
}

func formatCondition(b *bool) string {
	if b == nil {
		return "unset"
	}
	return fmt.Sprint(*b)
}

// printRulesScript returns a script that prints the proxy rules, of any mode, that mention the address, the Service or its
// node port. The script also prints the conntrack entries for the destination.
func printRulesScript(to netip.AddrPort, service *corev1.Service) string {
	iptables, family := "iptables-save", "ip"
	address := to.Addr().Unmap()
	if address.Is6() {
		iptables, family = "ip6tables-save", "ip6"
	}
	pattern, tracked := address.String(), fmt.Sprintf("dst=%s .*dport=%d ", address.StringExpanded(), to.Port())
	if service != nil {
		pattern += fmt.Sprintf("|%s/%s", service.Namespace, service.Name)
		if !contract.HasAddress(service, address) {
			pattern += fmt.Sprintf(`|\b%d\b`, to.Port())
		}
	}
	return fmt.Sprintf(`
if command -v %[1]s >/dev/null; then %[1]s -t nat 2>/dev/null | grep -E '%[2]s' | grep -v '^:'; fi
if command -v nft >/dev/null; then nft list table %[3]s kube-proxy 2>/dev/null | grep -E '%[2]s'; fi
if test -e /proc/net/ip_vs; then ipvsadm -Ln | grep -A 8 -F '%[4]s'; fi
if test -r /proc/net/nf_conntrack; then grep -E '%[5]s' /proc/net/nf_conntrack | sed 's/^/tracked: /'; fi
true`, iptables, pattern, family, to, tracked)
}

// indentAndTruncate indents text and truncates it to maxDiagnosisLines lines. If text is empty, it returns placeholder.
func indentAndTruncate(text, placeholder string) string {
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	if text == "" {
		return placeholder
	}
	more := ""
	if len(lines) > maxDiagnosisLines {
		more = fmt.Sprintf("  … %d more\n", len(lines)-maxDiagnosisLines)
		lines = lines[:maxDiagnosisLines]
	}
	for i, l := range lines {
		lines[i] = "  " + strings.TrimSpace(l)
	}
	return strings.Join(lines, "\n") + "\n" + more
}
