package candidate

import (
	"cmp"
	"errors"
	"fmt"
	"maps"

	"github.com/service-conformance/conformance/internal/util/kubeversion"
)

// ErrContradiction means that the user names another Kubernetes version than the one that is under test.
var ErrContradiction = errors.New("correct the version in the implementation file, or remove it")

// kubeProxy is kube-proxy's name in Description.DataPlane and Description.Components.
const kubeProxy = "kube-proxy"

// Label gives the control plane and the proxy the user's names, unless those are empty. What was observed still decides which requirements and known
// deviations apply: a vendor's own version is only recorded, and a Kubernetes version that differs from the observed one is an ErrContradiction.
func (d *Description) Label(controlPlane, proxy Implementation) error {
	var problems []error
	record := func(key, version string) {
		components := map[string]string{} // copies of d share the map
		maps.Copy(components, d.Components)
		components[key], d.Components = version, components
	}
	agrees := func(field, claimed, component, observed string) {
		if kubeversion.Contradicts(claimed, observed) {
			problems = append(problems, fmt.Errorf("%s.version is %s, but %s reports %s; %w", field, claimed, component, observed, ErrContradiction))
		}
	}
	switch claimed := controlPlane.Version; {
	case claimed == "" || claimed == d.Version:
	case !kubeversion.IsRelease(claimed):
		record(controlPlane.Name, claimed)
	case d.Version == "" || kubeversion.Unreadable(d.Version):
		d.Version = claimed
	default:
		agrees("controlPlane", claimed, "the API server", d.Version)
	}
	d.Implementation = cmp.Or(controlPlane.Name, d.Implementation)

	switch observed := d.DataPlane; {
	case proxy.Name == "" || proxy == observed:
	case observed.Name == kubeProxy && proxy.Name == kubeProxy && observed.Version != "":
		agrees("dataPlane", proxy.Version, kubeProxy, observed.Version)
		if proxy.Version != "" && !kubeversion.IsRelease(proxy.Version) {
			record("kube-proxy build", proxy.Version)
		}
	case observed.Name == kubeProxy:
		record(kubeProxy, cmp.Or(observed.Version, d.Version))
		d.DataPlane = proxy
	default:
		if observed.Name == proxy.Name && observed.Version != "" {
			record("observed proxy version", observed.Version)
		}
		d.DataPlane = proxy
	}
	return errors.Join(problems...)
}

// KubeProxyVersion returns the version of kube-proxy, whatever its label is. That is the API server's version if no other is known.
func (d *Description) KubeProxyVersion() string {
	if d.DataPlane.Name == kubeProxy && kubeversion.IsRelease(d.DataPlane.Version) {
		return d.DataPlane.Version
	}
	return cmp.Or(d.Components[kubeProxy], d.Version)
}
