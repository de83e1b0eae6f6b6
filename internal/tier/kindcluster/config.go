package kindcluster

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"sigs.k8s.io/kind/pkg/apis/config/v1alpha4"
	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/kindcluster/kindconfig"
	"github.com/service-conformance/conformance/internal/tier/kindcluster/nodebinaries"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// Options describe a cluster: one control-plane node and some workers, or the nodes of Base.
type Options struct {
	// Name is a DNS label of at most 50 characters.
	Name string
	// NodeImage determines the Kubernetes version. Empty means kind's default image.
	NodeImage string
	// ServiceCIDRs are one range, or two of different families with the primary first.
	ServiceCIDRs []netip.Prefix
	// PodCIDRs are in the same order of IP families as ServiceCIDRs. Empty means those of Base, or kind's defaults.
	PodCIDRs []netip.Prefix
	// ProxyMode is a mode of kube-proxy (candidate.ProxyModes); empty means the default mode, and NoProxy leaves kube-proxy out.
	ProxyMode string
	// NoNetwork disables kind's default CNI plugin.
	NoNetwork bool
	// SetUp is a shell command that installs the implementation under test, and replacements for kube-proxy or the CNI plugin if those
	// are disabled. It runs once the API server responds, before the nodes are ready. {name} and {kubeconfig} in it are replaced.
	SetUp string
	// Binaries replace the Kubernetes binaries of the same names in the node image.
	Binaries []nodebinaries.Binary
	// Lasting is set if the cluster must survive a restart of its nodes. If it is false, etcd keeps its data in memory, which speeds up the
	// checks that allocate every address or port of a range.
	Lasting bool
	// Workers is the number of nodes besides the control-plane node. Without workers, test pods run on that node.
	Workers int
	// Spares is the number of extra workers that a check can reserve for itself (testobjects.SpareLabel).
	Spares int
	// APIOnly says that no check will send traffic or start pods. Unless Lasting is set, the nodes then get a lower CPU weight than those of other clusters.
	APIOnly bool
	// Isolated blocks traffic from leaving the cluster, including the upstream DNS queries of pods. Nodes can still pull images. Pods that the
	// SetUp command installs may need the network, so with SetUp only the addresses and DNS names that tests use are blocked.
	Isolated bool
	// Base is the user's kind configuration (see FromConfig). The cluster gets the nodes of Base, and all settings of Base that
	// the other options do not override. Workers must then be len(Base.Nodes)-1.
	Base *v1alpha4.Cluster
}

// NoProxy is the ProxyMode of a cluster without kube-proxy.
const NoProxy = "none"

// Zones are assigned to the workers round-robin. The control-plane node is in the first zone, or in the second if there is only one worker.
var Zones = []string{"zone-a", "zone-b"}

// kind's default pod CIDRs.
var (
	defaultPodCIDRv4 = netip.MustParsePrefix("10.244.0.0/16")
	defaultPodCIDRv6 = netip.MustParsePrefix("fd00:10:244::/56")
)

// maxWorkers follows from the default pod CIDRs: a /16 has 256 /24s, and a /56 has 256 /64s. The control plane takes one.
const maxWorkers = 255

// spareNodeTaintPatch is a kubeadm patch that keeps other pods off a node reserved for checks. Test pods bypass the scheduler, so they still run there.
const spareNodeTaintPatch = `kind: JoinConfiguration
nodeRegistration:
  taints:
  - key: ` + testobjects.SpareLabel + `
    effect: NoSchedule
`

// Validate rejects options that cannot produce a cluster. Its errors name the flags of `conformance run`.
func (o *Options) Validate() error {
	if len(o.ServiceCIDRs) == 0 {
		return errors.New("a cluster needs a Service CIDR")
	}
	pods := o.podCIDRs()
	for _, s := range o.ServiceCIDRs {
		if s.Addr().BitLen()-s.Bits() < 4 {
			return fmt.Errorf("the Service CIDR %s is too small for kind, whose DNS Service uses the tenth address: use a /28 (IPv6: /124) or larger", s)
		}
		for _, p := range pods {
			if p.Overlaps(s) {
				return fmt.Errorf("the Service CIDR %s overlaps the pod CIDR %s: choose another", s, p)
			}
		}
	}
	if (o.ProxyMode == NoProxy || o.NoNetwork) && o.SetUp == "" {
		return errors.New("a cluster without kube-proxy or kind's pod network requires a --kind-setup command that installs a replacement")
	}
	if o.Workers < 0 || o.Workers > maxWorkers {
		return fmt.Errorf("--workers %d: must be between 0 and %d", o.Workers, maxWorkers)
	}
	if o.Base != nil {
		return o.validateBase()
	}
	return nil
}

func (o *Options) podCIDRs() []netip.Prefix {
	if len(o.PodCIDRs) > 0 {
		return o.PodCIDRs
	}
	choices := o.basePodCIDRs()
	if len(choices) > 0 && o.Base.Networking.ServiceSubnet == spec.ServiceCIDRs(o.ServiceCIDRs).String() {
		return choices
	}
	choices = append(choices, defaultPodCIDRv4, defaultPodCIDRv6)
	var pods []netip.Prefix
	for _, s := range o.ServiceCIDRs { // keep the order, so that pods have the same primary IP family as Services
		pods = append(pods, choices[slices.IndexFunc(choices, func(p netip.Prefix) bool { return p.Addr().Is4() == s.Addr().Is4() })])
	}
	return pods
}

// configYAML returns the content of the kind configuration file. The given mounts are added to every node.
func (o *Options) configYAML(mounts ...v1alpha4.Mount) ([]byte, error) {
	c := o.baseConfig()
	c.TypeMeta, c.Name = kindconfig.TypeMeta, o.Name
	n := &c.Networking
	if services := spec.ServiceCIDRs(o.ServiceCIDRs); n.ServiceSubnet != services.String() {
		n.IPFamily, n.ServiceSubnet = kindconfig.Family(services), services.String()
	}
	n.PodSubnet, n.KubeProxyMode, n.DisableDefaultCNI = spec.ServiceCIDRs(o.podCIDRs()).String(), v1alpha4.ProxyMode(o.ProxyMode), o.NoNetwork
	n.APIServerAddress = cmp.Or(n.APIServerAddress, "127.0.0.1") // kind's default for IPv6 clusters is ::1, which the host may lack
	if o.Isolated && o.SetUp == "" && n.DNSSearch == nil {
		n.DNSSearch = &[]string{} // the host's search domains would turn lookups of cluster names into upstream queries
	}
	firstSpare, spare := len(c.Nodes), spareNodeConfig(c)
	for range o.Spares {
		c.Nodes = append(c.Nodes, *spare.DeepCopy())
	}
	labelNodes(c, firstSpare)
	overrideNetworkingPatches(c)
	for i := range c.Nodes {
		c.Nodes[i].ExtraMounts = append(c.Nodes[i].ExtraMounts, mounts...)
	}
	c.KubeadmConfigPatches = append(o.kubeadmPatches(c), c.KubeadmConfigPatches...)
	c.ContainerdConfigPatches = slices.Insert(c.ContainerdConfigPatches, 0, fewerContainerdStatsPatch)
	return yaml.Marshal(c)
}
