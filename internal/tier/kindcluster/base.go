package kindcluster

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/kind/pkg/apis/config/defaults"
	"sigs.k8s.io/kind/pkg/apis/config/v1alpha4"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/kindcluster/kindconfig"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// FromConfig returns the options for the cluster that a kind.x-k8s.io/v1alpha4 file describes. name is the file name for error messages.
// nodeImage, unless empty, replaces the image of every node. The cluster name in the file is ignored.
func FromConfig(name string, data []byte, nodeImage string) (o Options, err error) {
	if o.Base, err = kindconfig.Parse(name, data, nodeImage); err != nil {
		return o, err
	}
	n := o.Base.Networking
	o.ServiceCIDRs = parseValidCIDRs(strings.Split(n.ServiceSubnet, ","))
	o.ProxyMode, o.NoNetwork, o.Workers = string(n.KubeProxyMode), n.DisableDefaultCNI, len(o.Base.Nodes)-1
	return o, nil
}

// baseConfig returns the kind configuration to start from: a copy of o.Base, or else one control-plane node and o.Workers workers.
func (o *Options) baseConfig() *v1alpha4.Cluster {
	c := o.Base.DeepCopy()
	if c == nil {
		c = &v1alpha4.Cluster{Nodes: slices.Repeat([]v1alpha4.Node{{Role: v1alpha4.WorkerRole}}, 1+max(0, o.Workers))}
		c.Nodes[0].Role = v1alpha4.ControlPlaneRole
	}
	for i := range c.Nodes {
		c.Nodes[i].Image = cmp.Or(o.NodeImage, c.Nodes[i].Image)
	}
	return c
}

func nodePatches(c *v1alpha4.Cluster) []kindconfig.Patches {
	all := make([]kindconfig.Patches, len(c.Nodes))
	for i := range all {
		all[i], _ = kindconfig.PatchesOf(c, &c.Nodes[i]) // kind itself reports an invalid patch later
	}
	return all
}

// clusterPatches returns the patches of the node that runs kubeadm init, which configure the whole cluster.
func clusterPatches(c *v1alpha4.Cluster) kindconfig.Patches {
	for _, p := range nodePatches(c) {
		if p.Registration == kindconfig.InitConfiguration {
			return p
		}
	}
	return kindconfig.Patches{}
}

// Images returns the node images of the cluster, each once.
func (o *Options) Images() (images []string) {
	for _, n := range o.baseConfig().Nodes {
		if image := cmp.Or(n.Image, defaults.Image); !slices.Contains(images, image) {
			images = append(images, image)
		}
	}
	return images
}

// TaintedWorkers is the number of workers that Base registers with a NoExecute taint, which test pods do not tolerate.
func (o *Options) TaintedWorkers() (n int) {
	c := o.baseConfig()
	for i, p := range nodePatches(c) {
		if c.Nodes[i].Role == v1alpha4.WorkerRole && p.Tainted() {
			n++
		}
	}
	return n
}

// IgnoredPatches describes the kubeadm patches of Base that kind will skip.
func (o *Options) IgnoredPatches() (ignored []string) {
	for _, p := range nodePatches(o.baseConfig()) {
		ignored = append(ignored, p.Ignored...)
	}
	slices.Sort(ignored)
	return slices.Compact(ignored)
}

// MaxNodes returns how many nodes the pod CIDRs have room for. With a custom CNI plugin or node mask size, it returns math.MaxInt32.
func (o *Options) MaxNodes() int {
	room, patches := math.MaxInt32, clusterPatches(o.baseConfig())
	for _, suffix := range []string{"", "-ipv4", "-ipv6"} {
		if o.NoNetwork || patches.Value(kindconfig.ClusterConfiguration, "controllerManager", "extraArgs", "node-cidr-mask-size"+suffix) != nil {
			return room
		}
	}
	for _, p := range o.podCIDRs() {
		nodeBits := 64
		if p.Addr().Is4() {
			nodeBits = 24
		}
		if p.Bits() > nodeBits {
			return 0
		}
		room = min(room, 1<<min(30, nodeBits-p.Bits()))
	}
	return room
}

// validateBase returns an error if o.Base conflicts with the other options, or with the addresses that the tests use.
func (o *Options) validateBase() error {
	pods, services := spec.ServiceCIDRs(o.podCIDRs()), spec.ServiceCIDRs(o.ServiceCIDRs).String()
	for _, reserved := range slices.Concat(testNetworks, externalClientNetworks) {
		if slices.ContainsFunc(pods, reserved.Overlaps) {
			return fmt.Errorf("the pod CIDR %s overlaps %s, which the tests use for external addresses: choose another podSubnet", pods, reserved)
		}
	}
	if nodes, room := len(o.Base.Nodes), o.MaxNodes(); nodes > room {
		return fmt.Errorf("the pod CIDR %s has room for %d nodes, but the cluster has %d: choose a larger podSubnet", pods, room, nodes)
	}
	const flag = "service-cluster-ip-range"
	if patched := clusterPatches(o.Base).Text(kindconfig.ClusterConfiguration, "apiServer", "extraArgs", flag); patched != "" && patched != services {
		return fmt.Errorf("a patch sets %s to %s, but the Service CIDR is %s: remove it, and set networking.serviceSubnet", flag, patched, services)
	}
	return nil
}

func (o *Options) basePodCIDRs() []netip.Prefix {
	if o.Base == nil {
		return nil
	}
	return parseValidCIDRs(strings.Split(o.Base.Networking.PodSubnet, ","))
}

// spareNodeConfig returns the configuration of a spare node (an extra worker that a check can reserve), modeled on the workers of c. It gets the
// mounts that all workers share, but no writable mount that only one node uses, because that mount may hold the node's state.
func spareNodeConfig(c *v1alpha4.Cluster) v1alpha4.Node {
	workers := slices.DeleteFunc(slices.Clone(c.Nodes), func(n v1alpha4.Node) bool { return n.Role != v1alpha4.WorkerRole })
	if len(workers) == 0 {
		workers = c.Nodes
	}
	spare := v1alpha4.Node{Role: v1alpha4.WorkerRole, Image: workers[0].Image, KubeadmConfigPatches: []string{spareNodeTaintPatch}}
	for _, m := range workers[0].ExtraMounts {
		having := func(nodes []v1alpha4.Node) (count int) {
			for _, n := range nodes {
				if slices.Contains(n.ExtraMounts, m) {
					count++
				}
			}
			return count
		}
		if having(workers) == len(workers) && (m.Readonly || having(c.Nodes) > 1) {
			spare.ExtraMounts = append(spare.ExtraMounts, m)
		}
	}
	return spare
}

// labelNodes labels the nodes from index firstSpare on as spare (reservable by a check). It also gives every node a zone label, unless c sets zones.
func labelNodes(c *v1alpha4.Cluster, firstSpare int) {
	patches, zoned, workers := nodePatches(c), false, 0
	for i, n := range c.Nodes {
		zoned = zoned || n.Labels[corev1.LabelTopologyZone] != "" || strings.Contains(patches[i].NodeLabels(), corev1.LabelTopologyZone+"=")
	}
	for i := range c.Nodes {
		n, zone := &c.Nodes[i], 0
		switch {
		case i >= firstSpare:
			zone = i - firstSpare
		case n.Role == v1alpha4.WorkerRole:
			zone, workers = workers, workers+1
		case firstSpare == 2 && c.Nodes[1-i].Role == v1alpha4.WorkerRole: // put the control plane in a different zone from the only worker
			zone = 1
		}
		ours := map[string]string{}
		if !zoned {
			ours[corev1.LabelTopologyZone] = Zones[zone%len(Zones)]
		}
		if i >= firstSpare {
			ours[testobjects.SpareLabel] = "true"
		}
		if n.Labels == nil {
			n.Labels = map[string]string{}
		}
		maps.Copy(n.Labels, ours)
		if flag := patches[i].NodeLabels(); flag != "" {
			for _, key := range slices.Sorted(maps.Keys(ours)) {
				flag += "," + key + "=" + ours[key]
			}
			n.KubeadmConfigPatches = append(n.KubeadmConfigPatches, fmt.Sprintf("kind: %s\nnodeRegistration:\n  kubeletExtraArgs: {node-labels: %q}\n", patches[i].Registration, flag))
		}
	}
}

// overrideNetworkingPatches adds a final patch to each node whose patches set networking or the proxy mode, so that c.Networking takes precedence.
func overrideNetworkingPatches(c *v1alpha4.Cluster) {
	for i, p := range nodePatches(c) {
		n := &c.Nodes[i]
		if p.Value(kindconfig.ClusterConfiguration, "networking") != nil {
			n.KubeadmConfigPatches = append(n.KubeadmConfigPatches,
				fmt.Sprintf("kind: %s\nnetworking: {serviceSubnet: %q, podSubnet: %q}\n", kindconfig.ClusterConfiguration, c.Networking.ServiceSubnet, c.Networking.PodSubnet))
		}
		if p.Value(kindconfig.KubeProxyConfiguration, "mode") != nil {
			n.KubeadmConfigPatches = append(n.KubeadmConfigPatches, fmt.Sprintf("kind: %s\nmode: %q\n", kindconfig.KubeProxyConfiguration, c.Networking.KubeProxyMode))
		}
	}
}
