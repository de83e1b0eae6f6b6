package kindcluster

import (
	"context"
	"fmt"
	"runtime"
	"slices"

	"sigs.k8s.io/kind/pkg/apis/config/v1alpha4"

	"github.com/service-conformance/conformance/internal/tier/kindcluster/kindconfig"
)

// These patches reduce the collection of pod statistics, which no check reads and which took a third of the CPU
// time of a cluster with 80 pods. containerd 2.3 collects the statistics every second; older versions ignore these keys.
// The kubelet requests them every ten seconds to enforce local storage limits.
const (
	fewerContainerdStatsPatch = `[plugins."io.containerd.cri.v1.runtime"]
  stats_collect_period = "1h"
  stats_retention_period = "2h"
`
	fewerKubeletStatsPatch = `apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
localStorageCapacityIsolation: false
`
)

// allowCgroupV1Patch lets the kubelet start on cgroup v1, which it refuses by default since 1.35. Before 1.31, kubeadm drops the unknown field.
const allowCgroupV1Patch = `apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
failCgroupV1: false
`

// rareHousekeepingPatch makes the kubelet's cAdvisor read container statistics once an hour instead of every ten seconds.
const rareHousekeepingPatch = `kind: InitConfiguration
nodeRegistration:
  kubeletExtraArgs: {housekeeping-interval: 1h}
---
kind: JoinConfiguration
nodeRegistration:
  kubeletExtraArgs: {housekeeping-interval: 1h}
`

// etcdInMemoryPatch puts etcd's data in /tmp, which is a tmpfs on kind's nodes.
const etcdInMemoryPatch = `kind: ClusterConfiguration
etcd:
  local:
    dataDir: /tmp/etcd
`

// noLeaderElectionPatch turns off leader election. Otherwise the controller manager and scheduler exit if a loaded machine delays their lease
// renewal, and wait for the old lease after a restart. kind converts extraArgs to the form that the node's kubeadm expects.
const noLeaderElectionPatch = `kind: ClusterConfiguration
controllerManager:
  extraArgs: {leader-elect: "false"}
scheduler:
  extraArgs: {leader-elect: "false"}
`

// noEndpointControllersPatch turns off the Endpoints and EndpointSlice controllers. It is for clusters without test pods, where no check needs
// those controllers (the capability spec.EndpointControllers).
const noEndpointControllersPatch = `kind: ClusterConfiguration
controllerManager:
  extraArgs: {controllers: "-endpoint,-endpointslice,*,bootstrapsigner,tokencleaner"}
`

// lowerCPUWeight halves the CPU weight of the nodes, so that timing-sensitive checks on other clusters get the CPU first.
func (k *Kind) lowerCPUWeight(ctx context.Context) { k.updateNodes(ctx, "--cpu-shares", "512") }

// enablePatchDirectoryPatch makes kubeadm apply the patch files that dropCPURequests writes to /kind. kubeadm ignores the other files in /kind.
const enablePatchDirectoryPatch = `kind: InitConfiguration
patches: {directory: /kind}
`

// dropCPURequests removes the CPU requests of the control-plane pods. Otherwise kube-proxy and the test pods on that
// node, which are BestEffort, would get 1/500 of its CPU time on a busy machine, and take a minute to react to a change.
func (k *Kind) dropCPURequests(ctx context.Context) {
	// Ignore errors, because this is only an optimization.
	_ = k.runOnAllNodes(ctx, `for pod in etcd kube-apiserver kube-controller-manager kube-scheduler; do
	echo '[{"op": "add", "path": "/spec/containers/0/resources", "value": {}}]' >/kind/$pod+json.json
done
`)
}

// lowCPUControlPlanePatch is a kubeadm patch that saves CPU time. It raises GOGC, and selects ECDSA keys because each extra API server opens
// dozens of TLS connections to etcd. It takes effect from Kubernetes 1.36 on, for which kind uses kubeadm's v1beta4 API.
const lowCPUControlPlanePatch = `apiVersion: kubeadm.k8s.io/v1beta4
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

// lowCPUSystemdDropIn is a systemd drop-in that sets GOGC and GOMAXPROCS to save CPU time in the kubelet and containerd. Pods do not inherit it.
const lowCPUSystemdDropIn = `[Manager]
DefaultEnvironment=GOGC=300 GOMAXPROCS=%d
`

// supportProcessGOMAXPROCS returns a reduced GOMAXPROCS for etcd, the kubelet and containerd, which waste CPU time on idle threads when the
// machine is busy. The components under test keep all cores, so that their race conditions can show up.
func supportProcessGOMAXPROCS() int { return max(1, runtime.NumCPU()/2) }

// isUncustomized reports whether the user supplies no kind configuration and no setup command. Only then is all performance tuning safe.
func (o *Options) isUncustomized() bool { return o.Base == nil && o.SetUp == "" }

// bootFiles returns the files that a node must have when it boots, keyed by path.
func (o *Options) bootFiles() map[string]string {
	files := map[string]string{"/usr/local/sbin/getent": getentWrapperScript}
	if o.isUncustomized() {
		files["/etc/systemd/system.conf.d/conformance.conf"] = fmt.Sprintf(lowCPUSystemdDropIn, supportProcessGOMAXPROCS())
	}
	return files
}

// kubeadmPatches returns the tuning patches for c. They go before the user's patches in c, so that the user's patches take precedence.
func (o *Options) kubeadmPatches(c *v1alpha4.Cluster) []string {
	patches := []string{allowCgroupV1Patch, fewerKubeletStatsPatch}
	if o.isUncustomized() {
		patches = append(patches, fmt.Sprintf(lowCPUControlPlanePatch, supportProcessGOMAXPROCS()), rareHousekeepingPatch)
	}
	if planes := slices.DeleteFunc(slices.Clone(c.Nodes), func(n v1alpha4.Node) bool { return n.Role == v1alpha4.WorkerRole }); len(planes) == 1 {
		patches = append(patches, noLeaderElectionPatch)
	}
	if o.isUncustomized() && !o.APIOnly {
		patches = append(patches, enablePatchDirectoryPatch)
	}
	if o.isUncustomized() && o.APIOnly && !o.Lasting {
		patches = append(patches, noEndpointControllersPatch)
	}
	if !o.Lasting && clusterPatches(c).Value(kindconfig.ClusterConfiguration, "etcd", "external") == nil {
		patches = append(patches, etcdInMemoryPatch)
	}
	return patches
}
