package cluster

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"

	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// Plan describes what a run will do in the cluster, before anything is created. Pass true if any selected check sends traffic.
func (c *Cluster) Plan(traffic bool) string {
	var text strings.Builder
	line := func(name, format string, args ...any) {
		fmt.Fprintf(&text, "  %-15s %s\n", name, fmt.Sprintf(format, args...))
	}
	fmt.Fprintf(&text, "cluster at %s\n", c.access.URL)
	further := ""
	if len(c.description.FurtherServiceCIDRs) > 0 {
		further = "; addresses come from " + strings.Join(c.description.FurtherServiceCIDRs, ", ") + " as well, so checks that assume a single Service CIDR are skipped"
	}
	line("Service CIDRs", "%s%s", describeServiceCIDRs(c.cidrs), further)
	line("node ports", "%s", c.nodePortsText())
	switch err := c.withoutDataPlane(); {
	case !traffic:
		line("traffic", "none: no selected check sends any")
	case err != nil:
		line("traffic", "none: %v", err)
	default:
		line("traffic", "pods on %d nodes, some in the host network; kube-proxy: %s", len(c.nodes), cmp.Or(c.description.ProxyMode, c.kubeProxyNotDetectedText()))
		line("stray packets", "DNS queries, and packets to unserved cluster IPs or to addresses reserved for tests, can leave through the nodes' default route")
		if c.options.Kubeconfig != "" && c.options.Outside == nil {
			line("this machine", "probes a few node ports at each node's InternalIP; if that address is another host from here, use --outside")
		}
		if c.uploadsAgentBinary() {
			line("test pods", "%s, with the agent delivered through the API server", c.image())
		}
		if c.freePods != nil {
			line("pod limits", "the fullest node has room for %d more pods; %d nearly full nodes are left out", *c.freePods, c.fullNodes)
		}
	}
	for _, leftOut := range c.NodesLeftOut() {
		line("not used", "%s", leftOut)
	}
	line("namespaces", "a few hundred short-lived ones, named conformance-… and labeled %s", testobjects.RunLabel)
	if c.options.AllowDisruptive || c.options.Disposable {
		line("disruptive", "yes: each effect is listed below, before the first check")
	} else {
		line("disruptive", "no: only ordinary objects in these namespaces, and no load balancers (see --allow-disruptive)")
	}
	line("if killed", "`conformance cleanup`, with this cluster's --kubeconfig or --context, removes what is left")
	return text.String()
}

// kubeProxyNotDetectedText tells the user why kube-proxy was not detected, and that only behavior common to all proxies is tested.
func (c *Cluster) kubeProxyNotDetectedText() string {
	return "not detected (" + cmp.Or(c.otherProxy, "unknown mode") + "), so only the behavior that all proxies share is tested; `conformance init` finds the rest"
}

func describeServiceCIDRs(ranges []netip.Prefix) string {
	if len(ranges) == 2 {
		return fmt.Sprintf("%s and %s: dual stack, %s first", ranges[0], ranges[1], familyName(ranges[0]))
	}
	return fmt.Sprintf("%s: single stack, %s", ranges[0], familyName(ranges[0]))
}

func familyName(r netip.Prefix) string {
	if r.Addr().Is4() {
		return "IPv4"
	}
	return "IPv6"
}
