package kindcluster

import (
	"cmp"
	"errors"
	"fmt"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/fixtures"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

// File describes a kind cluster. fixtures/kind has examples.
type File struct {
	// ServiceCIDR is one CIDR, or two joined by a comma, as in --service-cidr.
	ServiceCIDR string `json:"serviceCIDR"`
	// ProxyMode is kube-proxy's mode. Empty means candidate.DefaultProxyMode, and "none" that --kind-setup installs a proxy.
	ProxyMode string `json:"proxyMode,omitempty"`
	// Network selects the CNI plugin. Empty means kind's default plugin, and "none" that --kind-setup installs one.
	Network string `json:"network,omitempty"`
	// NodeImage defaults to --node-image.
	NodeImage string `json:"nodeImage,omitempty"`
	// Workers is the number of nodes besides the control-plane node. It defaults to --workers.
	Workers *int `json:"workers,omitempty"`
}

const networkNone = "none"

// NoNetwork reports whether kind's CNI plugin is disabled.
func (f *File) NoNetwork() bool { return f.Network == networkNone }

// Compatible returns an error if the clusters cannot share a report. They must have the same node image, proxy mode and network, because a
// report covers one implementation. They must have different Service CIDRs, because a report identifies clusters by CIDR.
func Compatible(files []File) error {
	seen := map[string]bool{}
	for _, f := range files {
		switch {
		case cmp.Or(f.ProxyMode, environment.DefaultProxyMode) != cmp.Or(files[0].ProxyMode, environment.DefaultProxyMode) || f.NodeImage != files[0].NodeImage || f.Network != files[0].Network:
			return errors.New("clusters with different proxy modes, networks or node images need separate runs, because a report covers one implementation")
		case seen[f.ServiceCIDR]:
			return fmt.Errorf("two clusters have the Service CIDR %s, which must be unique because it identifies a cluster in the report", f.ServiceCIDR)
		}
		seen[f.ServiceCIDR] = true
	}
	return nil
}

// ReadFile reads and validates a file. The error names the file and lists all its problems.
func ReadFile(path string) (c File, err error) {
	data, err := yamlfile.ReadFile(path)
	if err != nil {
		return c, fmt.Errorf("read the cluster file: %w", err)
	}
	return ParseFile(path, data)
}

// ParseFile is like ReadFile, but parses data. path is used only in error messages.
func ParseFile(path string, data []byte) (c File, err error) {
	if err := yamlfile.Unmarshal(path, data, &c); err != nil {
		return c, err
	}
	if cidrs, err := spec.ParseServiceCIDRs(c.ServiceCIDR); err == nil {
		c.ServiceCIDR = cidrs.String() // normalize it by removing spaces
	}
	var problems []error
	if c.ServiceCIDR == "" {
		problems = append(problems, errors.New("serviceCIDR: a cluster needs a Service CIDR"))
	} else if _, err := spec.ParseUsableServiceCIDRs(c.ServiceCIDR); err != nil {
		problems = append(problems, fmt.Errorf("serviceCIDR: %w", err))
	}
	if err := environment.CheckProxyMode(c.ProxyMode); err != nil && c.ProxyMode != NoProxy {
		problems = append(problems, fmt.Errorf("proxyMode: %w, or none to omit kube-proxy", err))
	}
	if c.Network != "" && c.Network != networkNone {
		problems = append(problems, fmt.Errorf("network: unknown value %q; omit it for kind's default network, or set it to none", c.Network))
	}
	if err := errors.Join(problems...); err != nil {
		return c, fmt.Errorf("%s: %w", path, err)
	}
	return c, nil
}

// Matrix describes the clusters that a run tests by default (fixtures/servicecidrs.yaml). They cover both IP families, and the Service CIDR
// sizes in the Kubernetes documentation.
func Matrix() []File {
	var f struct {
		Clusters []File `json:"clusters"`
	}
	if err := yaml.Unmarshal(fixtures.Read("servicecidrs.yaml"), &f); err != nil {
		panic(fmt.Sprintf("embedded servicecidrs.yaml: %v", err))
	}
	return f.Clusters
}
