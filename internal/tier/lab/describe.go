package lab

import (
	"encoding/json"
	"maps"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/tier/kubeproxy"
	"github.com/service-conformance/conformance/internal/tier/lab/dataplane"
	"github.com/service-conformance/conformance/internal/tier/lab/isolation"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
	"github.com/service-conformance/conformance/internal/util/redact"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// guestTimeoutFactor is the factor by which timeouts grow in a User-mode Linux guest. A guest has one CPU, and each of its
// system calls takes several system calls on the host.
const guestTimeoutFactor = 12

// TrafficWorkers returns how many traffic checks to run concurrently. They mostly wait, but in a User-mode Linux guest
// they all compete for one CPU.
func TrafficWorkers() int {
	if isolation.InGuest() {
		return 6
	}
	return 12
}

// describeDataPlane adds the capabilities and declarations of the nodes and their proxy to d.
func (l *Lab) describeDataPlane(d *candidate.Description) {
	d.Capabilities = append(d.Capabilities, spec.DataPlane, spec.EndpointControllers, spec.RestartControllers, spec.LoadBalancer, spec.NarrowLinks, spec.PodObjects, spec.OutsideBackends, spec.RawSockets)
	if l.coreDNSVersion != "" {
		d.Capabilities = append(d.Capabilities, spec.ClusterDNS, spec.DNSSearchList)
		d.Components["coredns"] = strings.TrimPrefix(l.coreDNSVersion, "v")
	}
	d.Declarations = map[spec.Declarable]string{}
	if programs.HasServiceController(l.Binaries) {
		d.Declarations[spec.LoadBalancers] = "service-controller"
		d.LoadBalancer.SingleAddressPool = map[string]string{testobjects.SingleAddressPoolAnnotation: "true"}
	} else if !l.Binaries.Lacks(programs.ServiceController) { // if the controller failed to build, declare nothing, so that its checks count as not tested
		d.Declarations[spec.LoadBalancers] = "none"
	}
	if isolation.InGuest() {
		d.Patience = guestTimeoutFactor
	}
	if isolation.SCTPWorks() {
		d.Capabilities = append(d.Capabilities, spec.SCTP)
	}
	d.Capabilities = append(d.Capabilities, spec.OwnNodes)
	if l.Proxy.Command != "" {
		d.Components["proxy"] = redact.PlaceholderFor("proxy-command")
		return // the capabilities and declarations of a custom proxy are unknown
	}
	d.DataPlane = candidate.Implementation{Name: "kube-proxy", Version: l.Binaries.Version}
	d.Components["proxy"] = "kube-proxy in " + l.Proxy.Mode + " mode"
	d.ProxyMode = l.Proxy.Mode
	d.Capabilities = append(d.Capabilities, spec.KubeProxy, spec.ProxyConfiguration, spec.ProxyMetrics)
	if l.Proxy.Mode != environment.IPVS {
		d.Capabilities = append(d.Capabilities, kubeproxy.ModeCapability(l.Proxy.Mode))
	}
	if dataplane.IPVSWorks() { // in any proxy mode, because a check can add a node that runs in IPVS mode
		d.Capabilities = append(d.Capabilities, spec.IPVS)
	}
	configuration, err := kubeproxy.ParseConfiguration(l.Proxy.Configuration)
	if err != nil { // the error is reported later, when the nodes fail to start
		return
	}
	if changes, err := kubeproxy.ParseChanges(l.Proxy.Configuration); err == nil { // record the settings, not the file name, because the file may change later
		if encoded, err := json.Marshal(changes); err == nil {
			d.Components["proxy"] += " with " + string(encoded)
		}
	}
	maps.Copy(d.Declarations, configuration.DeclarationsOf(l.Proxy.Mode, d.DataPlane.Version))
}
