package kindcluster

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/kind/pkg/apis/config/v1alpha4"

	"github.com/service-conformance/conformance/internal/tier/kindcluster/kindconfig"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

const (
	configHeader = "kind: Cluster\napiVersion: kind.x-k8s.io/v1alpha4\n"
	zoneLabel    = "topology.kubernetes.io/zone"

	fullConfig = configHeader + `name: theirs
featureGates: {SomeGate: true}
runtimeConfig: {api/beta: true}
networking: {ipFamily: dual, podSubnet: "fd11::/48,172.20.0.0/16", serviceSubnet: "fd12::/112,172.21.0.0/20", kubeProxyMode: nftables, apiServerPort: 7443, dnsSearch: [corp.example]}
containerdConfigPatches: ['[plugins.x]']
kubeadmConfigPatches:
- |
  kind: ClusterConfiguration
  etcd: {local: {dataDir: /tmp/theirs}}
  ---
  kind: JoinConfiguration
  nodeRegistration: {kubeletExtraArgs: [{name: node-labels, value: rack=1}]}
nodes:
- labels: {ingress: true}
  extraPortMappings: [{containerPort: 80, hostPort: 8080, protocol: udp}]
  extraMounts: [{hostPath: /opt/cni, containerPath: /opt/cni/bin}]
- role: worker
  image: node:v1.36.1
  extraMounts:
  - {hostPath: /opt/cni, containerPath: /opt/cni/bin}
  - {hostPath: ./certs, containerPath: /certs, readOnly: true}
  - {hostPath: /state, containerPath: /var/lib/containerd}
`
	patchedNetworkingConfig = configHeader + `kubeadmConfigPatches:
- "kind: ClusterConfiguration\nnetworking: {serviceSubnet: 10.7.0.0/24}"
- "apiVersion: kubeproxy.config.k8s.io/v1alpha1\nkind: KubeProxyConfiguration\nmode: ipvs"
- "apiVersion: kubeadm.k8s.io/v1beta3\nkind: ClusterConfiguration\nnetworking: {podSubnet: 10.8.0.0/16}"
`
)

func mustParseConfig(t *testing.T, text, image string) Options {
	t.Helper()
	o, err := FromConfig("kind.yaml", []byte(text), image)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func TestAClusterKeepsWhatItsConfigurationSays(t *testing.T) {
	o := mustParseConfig(t, fullConfig, "")
	o.Name, o.Spares, o.Isolated = "ours", 1, true
	if err := o.Validate(); err != nil {
		t.Fatal(err)
	}
	before := o.Base.DeepCopy()
	c := generatedConfig(t, o)
	if !reflect.DeepEqual(before, o.Base) {
		t.Error("the template has changed")
	}
	want := v1alpha4.Networking{IPFamily: "dual", PodSubnet: "fd11::/48,172.20.0.0/16", ServiceSubnet: "fd12::/112,172.21.0.0/20", KubeProxyMode: "nftables",
		APIServerAddress: "127.0.0.1", APIServerPort: 7443, DNSSearch: &[]string{"corp.example"}}
	if c.Name != "ours" || !reflect.DeepEqual(c.Networking, want) || !c.FeatureGates["SomeGate"] || c.RuntimeConfig["api/beta"] != "true" || !slices.Contains(c.ContainerdConfigPatches, "[plugins.x]") {
		t.Errorf("got %+v", c)
	}
	if dir := clusterPatches(&c).Text(kindconfig.ClusterConfiguration, "etcd", "local", "dataDir"); dir != "/tmp/theirs" {
		t.Errorf("our patch prevails: etcd is in %s", dir)
	}
	if len(c.Nodes) != 3 {
		t.Fatalf("%d nodes", len(c.Nodes))
	}
	plane, worker, spare := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	if !maps.Equal(plane.Labels, map[string]string{"ingress": "true", zoneLabel: "zone-b"}) || plane.ExtraPortMappings[0].Protocol != "UDP" {
		t.Errorf("control plane: %+v", plane)
	}
	if len(worker.ExtraMounts) != 3 || spare.Image != "node:v1.36.1" || !slices.Equal(spare.ExtraMounts, worker.ExtraMounts[:2]) {
		t.Errorf("worker %+v, spare %+v", worker, spare)
	}
	// A kubeadm patch that sets node-labels overrides kind's labels field, so our labels must be added to that patch.
	for i, want := range []string{"", "rack=1," + zoneLabel + "=zone-a", "rack=1," + testobjects.SpareLabel + "=true"} {
		got := strings.Split(nodePatches(&c)[i].NodeLabels(), ",")
		for label := range strings.SplitSeq(want, ",") {
			if !slices.Contains(got, label) {
				t.Errorf("node %d has the labels %q, without %q", i, got, label)
			}
		}
	}
}

func TestAConfigurationIsATemplateForOtherServiceCIDRs(t *testing.T) {
	for services, want := range map[string]string{"10.96.0.0/24": "ipv4 172.20.0.0/16", "fd13::/112": "ipv6 fd11::/48", "10.96.0.0/24,fd13::/112": "dual 172.20.0.0/16,fd11::/48"} {
		o := mustParseConfig(t, fullConfig, "")
		o.ServiceCIDRs = mustParseCIDRs(services)
		if n := generatedConfig(t, o).Networking; n.ServiceSubnet != services || string(n.IPFamily)+" "+n.PodSubnet != want {
			t.Errorf("%s: %+v, want %s", services, n, want)
		}
	}
}

func TestPatchesCountWhereKindAppliesThem(t *testing.T) {
	for image, want := range map[string]struct {
		pods    string
		ignored int
	}{"": {"10.244.0.0/16", 1}, "localhost:5000/node:v1.35.8@sha256:00": {"10.8.0.0/16", 0}, "localhost:5000/node": {"10.244.0.0/16", 1}} {
		o := mustParseConfig(t, patchedNetworkingConfig, image)
		if o.ServiceCIDRs[0].String() != "10.7.0.0/24" || o.ProxyMode != "ipvs" || o.podCIDRs()[0].String() != want.pods || len(o.IgnoredPatches()) != want.ignored {
			t.Errorf("image %q: %+v with pods in %s, ignoring %q", image, o, o.podCIDRs(), o.IgnoredPatches())
		}
		o.ServiceCIDRs, o.ProxyMode = mustParseCIDRs("10.9.0.0/24"), "nftables"
		c := generatedConfig(t, o)
		if p := clusterPatches(&c); p.Text(kindconfig.ClusterConfiguration, "networking", "serviceSubnet") != "10.9.0.0/24" || p.Text(kindconfig.KubeProxyConfiguration, "mode") != "nftables" {
			t.Errorf("the patches prevail over the flags: %+v", c)
		}
	}
}

func TestWeAddOnlyWhatFitsTheConfiguration(t *testing.T) {
	o := mustParseConfig(t, configHeader+`nodes:
- {role: control-plane, labels: {topology.kubernetes.io/zone: east}}
- {role: control-plane}
- {role: worker, kubeadmConfigPatches: ["kind: JoinConfiguration\nnodeRegistration: {taints: [{key: gpu, effect: NoExecute}]}"]}
kubeadmConfigPatches: ["kind: ClusterConfiguration\netcd: {external: {endpoints: [x]}}"]
`, "")
	c := generatedConfig(t, o)
	if slices.Contains(c.KubeadmConfigPatches, noLeaderElectionPatch) || slices.Contains(c.KubeadmConfigPatches, etcdInMemoryPatch) {
		t.Errorf("patches %q", c.KubeadmConfigPatches)
	}
	if c.Nodes[0].Labels[zoneLabel] != "east" || c.Nodes[2].Labels[zoneLabel] != "" || o.TaintedWorkers() != 1 {
		t.Errorf("nodes %+v, %d tainted", c.Nodes, o.TaintedWorkers())
	}
	if o := mustParseConfig(t, configHeader+`kubeadmConfigPatches: ["kind: InitConfiguration\nskipPhases: [addon/kube-proxy]"]`, ""); o.ProxyMode != NoProxy {
		t.Errorf("proxy mode %q without kube-proxy", o.ProxyMode)
	}
}

var invalidConfigs = map[string]string{
	"": "expected `kind: Cluster`",
	"kind: Cluster\napiVersion: kind.sigs.k8s.io/v1alpha3":                                                                                   `apiVersion "kind.sigs.k8s.io/v1alpha3"`,
	configHeader + "networking:\n  podsubnet: x":                                                                                             `kind.yaml:4: unknown field "podsubnet"`,
	configHeader + "networking:\n  apiServerPort: '6443'":                                                                                    "kind.yaml:4: expected a number without quotes",
	configHeader + "networking:\n  ipFamily: ${FAMILY}":                                                                                      "fill in its placeholders",
	configHeader + "networking: {serviceSubnet: 'fd00::/112'}":                                                                               "needs `ipFamily: ipv6`",
	configHeader + "networking: {serviceSubnet: 10.244.0.0/24}":                                                                              "overlaps the pod CIDR",
	configHeader + "networking: {podSubnet: 198.18.0.0/16}":                                                                                  "which the tests use",
	configHeader + "networking: {podSubnet: 10.1.0.0/24}\nnodes: [{}, {role: worker}]":                                                       "room for 1 nodes",
	configHeader + "networking: {kubeProxyMode: userspace}":                                                                                  "unknown proxy mode",
	configHeader + "networking: {disableDefaultCNI: true}":                                                                                   "requires a --kind-setup",
	configHeader + "networking: {apiServerAddress: localhost}":                                                                               "not an IP address",
	configHeader + "networking: {apiServerPort: 70000}":                                                                                      "not a port number",
	configHeader + "nodes: [{role: worker}]":                                                                                                 "role control-plane",
	configHeader + "nodes: [{}, {role: master}]":                                                                                             `nodes[1]: unknown role "master"`,
	configHeader + "nodes: [{extraMounts: [{hostPath: /a}]}]":                                                                                "needs a hostPath and a containerPath",
	configHeader + "networking: {apiServerPort: 80}\nnodes: [{extraPortMappings: [{hostPort: 80}]}]":                                         "80/tcp is published twice",
	configHeader + `kubeadmConfigPatches: ["- a"]`:                                                                                           "not a YAML mapping",
	configHeader + `kubeadmConfigPatches: ["{kind: InitConfiguration, nodeRegistration: {name: a}}"]`:                                        "remove nodeRegistration.name",
	configHeader + `kubeadmConfigPatches: ["{kind: ClusterConfiguration, controlPlaneEndpoint: 'dev-control-plane:6443'}"]`:                  "names of their own",
	configHeader + `kubeadmConfigPatches: ["{kind: ClusterConfiguration, apiServer: {extraArgs: {service-cluster-ip-range: 10.1.0.0/24}}}"]`: "set networking.serviceSubnet",
	configHeader + `kubeadmConfigPatchesJSON6902: [{patch: "[{op: add, path: /networking/podSubnet}]"}]`:                                     "set it under networking",
}

func TestConfigurationsThatCannotWorkAreRefused(t *testing.T) {
	for text, want := range invalidConfigs {
		o, err := FromConfig("kind.yaml", []byte(text), "")
		if err == nil {
			err = o.Validate()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

// FuzzFromConfig asserts that the configuration generated from an accepted file describes the same cluster, plus the spare node.
func FuzzFromConfig(f *testing.F) {
	f.Add(fullConfig)
	f.Add(patchedNetworkingConfig)
	for _, text := range slices.Sorted(maps.Keys(invalidConfigs)) {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		o, err := FromConfig("kind.yaml", []byte(text), "")
		if err != nil {
			if !strings.HasPrefix(err.Error(), "kind.yaml") {
				t.Errorf("the error does not name the file: %v", err)
			}
			return
		}
		if o.SetUp, o.Spares = "install", 1; o.Validate() != nil {
			return
		}
		data, err := o.configYAML()
		if err != nil {
			t.Skip("control characters cannot be written as YAML")
		}
		again := mustParseConfig(t, string(data), "")
		if !slices.Equal(again.ServiceCIDRs, o.ServiceCIDRs) || !slices.Equal(again.podCIDRs(), o.podCIDRs()) || again.ProxyMode != o.ProxyMode || again.Workers != o.Workers+1 {
			t.Errorf("got %+v, want %+v", again, o)
		}
	})
}
