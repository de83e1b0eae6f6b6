// Package kindconfig reads kind's own configuration files, and works out what cluster they describe once kind has applied its defaults and the
// kubeadm patches.
package kindconfig

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	"sigs.k8s.io/kind/pkg/apis/config/v1alpha4"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

// TypeMeta identifies the only format that the kind library reads.
var TypeMeta = v1alpha4.TypeMeta{Kind: "Cluster", APIVersion: "kind.x-k8s.io/v1alpha4"}

// NoProxy is the kubeProxyMode of a cluster without kube-proxy.
const NoProxy = "none"

// Is reports whether data looks like a kind configuration, valid or not: it has a top-level kind or apiVersion field.
func Is(data []byte) bool {
	var meta v1alpha4.TypeMeta
	if root, _ := yamlfile.Parse("", data); root != nil { // ignore a syntax error, which the caller finds when it parses the file
		_ = root.Decode(&meta)
	}
	return meta != v1alpha4.TypeMeta{}
}

// Parse reads a configuration as kind does. A non-empty image overrides the image of every node, like kind's --image. In
// the result, every node has a role and an image, and Networking has the IP family, subnets and proxy mode that the
// cluster would get, even if a patch sets them. An error starts with name and may list several problems.
func Parse(name string, data []byte, image string) (*v1alpha4.Cluster, error) {
	c, err := decodeCluster(name, data)
	if err == nil {
		for i := range c.Nodes {
			if image != "" {
				c.Nodes[i].Image = image
			}
		}
		if len(c.Nodes) == 0 {
			c.Nodes = []v1alpha4.Node{{Image: image}}
		}
		address := c.Networking.APIServerAddress
		v1alpha4.SetDefaultsCluster(c)
		c.Networking.APIServerAddress = address // undo kind's default address, because for IPv6 it is ::1, which some machines lack
		if err = resolveAndValidate(c); err != nil {
			err = fmt.Errorf("%s: %w", name, err)
		}
	}
	if err != nil && templatePlaceholderPattern.Match(data) {
		err = fmt.Errorf("%w; if the file is a template, fill in its placeholders first", err)
	}
	if err != nil {
		return nil, err
	}
	return c, nil
}

var (
	templatePlaceholderPattern = regexp.MustCompile(`\$\{|\{\{|\{%`)
	unknownFieldErrorPattern   = regexp.MustCompile(`field (.+) not found in type \S+$`)
	quotedNumberErrorPattern   = regexp.MustCompile("cannot unmarshal !!str `(.*)` into int\\d*$")
)

func decodeCluster(name string, data []byte) (*v1alpha4.Cluster, error) {
	root, err := yamlfile.Parse(name, data)
	if err != nil {
		return nil, err
	}
	var meta v1alpha4.TypeMeta
	if root != nil {
		_ = root.Decode(&meta) // a document that does not decode fails the comparison below
	}
	if meta != TypeMeta {
		return nil, fmt.Errorf("%s: expected `kind: %s` and `apiVersion: %s`, but found kind %q and apiVersion %q", name, TypeMeta.Kind, TypeMeta.APIVersion, meta.Kind, meta.APIVersion)
	}
	c, decoder := &v1alpha4.Cluster{}, yaml.NewDecoder(bytes.NewReader(data))
	decoder.KnownFields(true)
	err = decoder.Decode(c)
	if typeErr, ok := errors.AsType[*yaml.TypeError](err); ok {
		var problems []error
		for _, text := range typeErr.Errors {
			text = unknownFieldErrorPattern.ReplaceAllString(strings.TrimPrefix(text, "line "), `unknown field "$1"`)
			text = quotedNumberErrorPattern.ReplaceAllString(text, `expected a number without quotes, but found the text "$1"`)
			problems = append(problems, fmt.Errorf("%s:%s", name, text))
		}
		return nil, errors.Join(problems...)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return c, nil
}

// resolveAndValidate copies the networking settings of the patches into c.Networking, and validates c.
func resolveAndValidate(c *v1alpha4.Cluster) error {
	first := slices.IndexFunc(c.Nodes, func(n v1alpha4.Node) bool { return n.Role == v1alpha4.ControlPlaneRole })
	if first < 0 {
		return errors.New("nodes: at least one must have the role control-plane")
	}
	var problems []error
	for i := range c.Nodes {
		if err := checkNode(c, &c.Nodes[i]); err != nil {
			problems = append(problems, fmt.Errorf("nodes[%d]: %w", i, err))
		}
	}
	patches, _ := PatchesOf(c, &c.Nodes[first]) // checkNode has already reported any error
	return errors.Join(append(problems, resolveSubnets(&c.Networking, patches), resolveProxyMode(&c.Networking, patches), checkHostPorts(c))...)
}

func checkNode(c *v1alpha4.Cluster, n *v1alpha4.Node) error {
	if n.Role != v1alpha4.ControlPlaneRole && n.Role != v1alpha4.WorkerRole {
		return fmt.Errorf("unknown role %q; use control-plane or worker", n.Role)
	}
	if slices.ContainsFunc(n.ExtraMounts, func(m v1alpha4.Mount) bool { return m.HostPath == "" || m.ContainerPath == "" }) {
		return errors.New("extraMounts: each needs a hostPath and a containerPath")
	}
	patches, err := PatchesOf(c, n)
	if err != nil {
		return err
	}
	if name := patches.Text(patches.Registration, "nodeRegistration", "name"); name != "" {
		return fmt.Errorf("a patch names the node %q, but the tests find a node by the name of its container; remove nodeRegistration.name", name)
	}
	// All kind clusters share a bootstrap token, so a node that joined through another cluster's container would become part of that cluster.
	for _, endpoint := range []string{patches.Text(ClusterConfiguration, "controlPlaneEndpoint"), patches.Text(JoinConfiguration, "discovery", "bootstrapToken", "apiServerEndpoint")} {
		if strings.Contains(endpoint, "-control-plane") || strings.Contains(endpoint, "-external-load-balancer") {
			return fmt.Errorf("a patch sets the API server endpoint to %q, but the test clusters have names of their own; remove it, and kind fills it in", endpoint)
		}
	}
	for _, p := range slices.Concat(c.KubeadmConfigPatchesJSON6902, n.KubeadmConfigPatchesJSON6902) {
		if field := subnetFieldPathPattern.FindString(p.Patch); field != "" {
			return fmt.Errorf("a JSON 6902 patch changes %s; set it under networking instead", field)
		}
	}
	return nil
}

var subnetFieldPathPattern = regexp.MustCompile(`/networking/(service|pod)Subnet`)

func resolveSubnets(n *v1alpha4.Networking, patches Patches) error {
	if !slices.Contains([]v1alpha4.ClusterIPFamily{v1alpha4.IPv4Family, v1alpha4.IPv6Family, v1alpha4.DualStackFamily}, n.IPFamily) {
		return fmt.Errorf("networking.ipFamily: unknown value %q; use ipv4, ipv6 or dual", n.IPFamily)
	}
	var problems []error
	stated := n.IPFamily
	for _, s := range []struct {
		field string
		value *string
	}{{"serviceSubnet", &n.ServiceSubnet}, {"podSubnet", &n.PodSubnet}} {
		patched := patches.Text(ClusterConfiguration, "networking", s.field)
		if patched != "" {
			*s.value = patched
		}
		cidrs, err := spec.ParseUsableServiceCIDRs(clearHostBits(*s.value))
		switch {
		case err != nil:
			problems = append(problems, fmt.Errorf("networking.%s: %w", s.field, err))
			continue
		case stated == v1alpha4.DualStackFamily || stated == Family(cidrs):
		case patched != "":
			n.IPFamily = Family(cidrs)
		default:
			problems = append(problems, fmt.Errorf("networking.%s: %s needs `ipFamily: %s`, but the family is %s", s.field, cidrs, Family(cidrs), stated))
		}
		*s.value = cidrs.String()
	}
	return errors.Join(problems...)
}

// clearHostBits clears the host bits of each CIDR in a comma-separated list. kind and Kubernetes ignore those bits.
func clearHostBits(subnets string) string {
	all := strings.Split(subnets, ",")
	for i, text := range all {
		if p, err := netip.ParsePrefix(strings.TrimSpace(text)); err == nil {
			all[i] = p.Masked().String()
		}
	}
	return strings.Join(all, ",")
}

// Family is the IP family of a cluster with these subnets.
func Family(cidrs spec.ServiceCIDRs) v1alpha4.ClusterIPFamily {
	switch {
	case len(cidrs) == 2:
		return v1alpha4.DualStackFamily
	case cidrs[0].Addr().Is4():
		return v1alpha4.IPv4Family
	}
	return v1alpha4.IPv6Family
}

func resolveProxyMode(n *v1alpha4.Networking, patches Patches) error {
	skipped, _ := patches.Value(InitConfiguration, "skipPhases").([]any)
	if n.KubeProxyMode == NoProxy || slices.Contains(skipped, any("addon/kube-proxy")) {
		n.KubeProxyMode = NoProxy
		return nil
	}
	if mode := patches.Text(KubeProxyConfiguration, "mode"); mode != "" {
		n.KubeProxyMode = v1alpha4.ProxyMode(mode)
	}
	if err := environment.CheckProxyMode(string(n.KubeProxyMode)); err != nil {
		return fmt.Errorf("networking.kubeProxyMode: %w, or none to omit kube-proxy", err)
	}
	return nil
}
