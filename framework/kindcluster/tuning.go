package kindcluster

import (
	"context"
	"fmt"
	"runtime"
	"slices"

	"sigs.k8s.io/kind/pkg/apis/config/v1alpha4"

	"github.com/service-conformance/conformance/internal/tier/kindconfig"
)

// No check reads statistics of pods, which took a third of the processor time of a cluster with 80 pods. containerd 2.3
// collects them each second; older ones do not know the key, and ignore it. The kubelet asks for them every ten seconds
// to limit local storage.
const (
	fewContainerdStats = `[plugins."io.containerd.cri.v1.runtime"]
  stats_collect_period = "1h"
  stats_retention_period = "2h"
`
	fewKubeletStats = `apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
localStorageCapacityIsolation: false
`
)

// rareHousekeeping keeps the kubelet's cAdvisor from reading the statistics of every container and cgroup each ten seconds.
const rareHousekeeping = `kind: InitConfiguration
nodeRegistration:
  kubeletExtraArgs: {housekeeping-interval: 1h}
---
kind: JoinConfiguration
nodeRegistration:
  kubeletExtraArgs: {housekeeping-interval: 1h}
`

// etcdInMemory puts etcd's data in /tmp, which is a tmpfs on kind's nodes.
const etcdInMemory = `kind: ClusterConfiguration
etcd:
  local:
    dataDir: /tmp/etcd
`

// noLeaderElection keeps the only controller manager and scheduler from exiting when a loaded machine delays their leases, and from waiting
// for the old lease after a restart. kind converts extraArgs to the form of the node's kubeadm API.
const noLeaderElection = `kind: ClusterConfiguration
controllerManager:
  extraArgs: {leader-elect: "false"}
scheduler:
  extraArgs: {leader-elect: "false"}
`

// noEndpoints is for a cluster without test pods. No check there reads what these controllers write
// for every Service (spec.EndpointControllers).
const noEndpoints = `kind: ClusterConfiguration
controllerManager:
  extraArgs: {controllers: "-endpoint,-endpointslice,*,bootstrapsigner,tokencleaner"}
`

// yieldCPU halves the CPU weight of the nodes, so that checks that measure time on other clusters come first.
func (k *Kind) yieldCPU(ctx context.Context) {
	all, _ := k.nodes()
	for _, n := range all {
		_, _ = k.engine.Run(ctx, "update", "--cpu-shares", "512", n.String()) // a rootless engine may lack the CPU controller
	}
}

// equalCPUWeights makes kubeadm apply the patches that dropCPURequests writes. It ignores the other files of that directory.
const equalCPUWeights = `kind: InitConfiguration
patches: {directory: /kind}
`

// dropCPURequests gives the control plane the same CPU weight as kube-proxy and the test pods on its node. These are BestEffort, so
// on a busy machine they would get a five-hundredth of the node's CPU time, and take a minute to follow a change.
func (k *Kind) dropCPURequests(ctx context.Context) {
	// The cluster also works without it.
	_ = k.onAllNodes(ctx, `for pod in etcd kube-apiserver kube-controller-manager kube-scheduler; do
	echo '[{"op": "add", "path": "/spec/containers/0/resources", "value": {}}]' >/kind/$pod+json.json
done
`)
}

// cheapControlPlane trades memory for the CPU time of garbage collection, and avoids RSA: every extra API server opens
// dozens of TLS connections to etcd. kind applies it from Kubernetes 1.36 on, where it uses this version of kubeadm's API.
const cheapControlPlane = `apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
encryptionAlgorithm: ECDSA-P256
apiServer:
  extraEnvs: [{name: GOGC, value: "300"}]
controllerManager:
  extraEnvs: [{name: GOGC, value: "300"}]
etcd:
  local:
    extraEnvs: [{name: GOGC, value: "300"}, {name: GOMAXPROCS, value: "%d"}]
`

// cheapNodeAgents is a systemd drop-in that does the same for the kubelet and containerd. Pods do not inherit it.
const cheapNodeAgents = `[Manager]
DefaultEnvironment=GOGC=300 GOMAXPROCS=%d
`

// helperThreads is the GOMAXPROCS of etcd, the kubelet and containerd. They mostly wait, and on a busy machine idle
// threads cost much of their CPU time. The components under test keep all cores, so that their races can show.
func helperThreads() int { return max(1, runtime.NumCPU()/2) }

// plain reports whether the user neither configures the cluster nor installs anything, which could depend on its keys or statistics.
func (o *Options) plain() bool { return o.Base == nil && o.SetUp == "" }

// bootFiles returns the files that a node must have when it boots, by path.
func (o *Options) bootFiles() map[string]string {
	files := map[string]string{"/usr/local/sbin/getent": localGetent}
	if o.plain() {
		files["/etc/systemd/system.conf.d/conformance.conf"] = fmt.Sprintf(cheapNodeAgents, helperThreads())
	}
	return files
}

// kubeadmPatches are our patches for c. They come first, so that those of c prevail.
func (o *Options) kubeadmPatches(c *v1alpha4.Cluster) []string {
	patches := []string{fewKubeletStats}
	if o.plain() {
		patches = append(patches, fmt.Sprintf(cheapControlPlane, helperThreads()), rareHousekeeping)
	}
	if planes := slices.DeleteFunc(slices.Clone(c.Nodes), func(n v1alpha4.Node) bool { return n.Role == v1alpha4.WorkerRole }); len(planes) == 1 {
		patches = append(patches, noLeaderElection)
	}
	if o.plain() && !o.APIOnly {
		patches = append(patches, equalCPUWeights)
	}
	if o.plain() && o.APIOnly && !o.Lasting {
		patches = append(patches, noEndpoints)
	}
	if !o.Lasting && clusterPatches(c).Value(kindconfig.ClusterConfiguration, "etcd", "external") == nil {
		patches = append(patches, etcdInMemory)
	}
	return patches
}
