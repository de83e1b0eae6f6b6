package kindcluster

import (
	"context"
	"fmt"
	"runtime"
	"slices"

	"sigs.k8s.io/kind/pkg/apis/config/v1alpha4"

	"github.com/service-conformance/conformance/internal/tier/kindconfig"
)

// These patches reduce the collection of pod statistics, which no check reads and which took a third of the CPU
// time of a cluster with 80 pods. containerd 2.3 collects them every second; older versions ignore these keys.
// The kubelet requests them every ten seconds to enforce local storage limits.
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

// noEndpointControllers turns off the Endpoints and EndpointSlice controllers. It is for clusters without test
// pods, where no check reads what they write (spec.EndpointControllers).
const noEndpointControllers = `kind: ClusterConfiguration
controllerManager:
  extraArgs: {controllers: "-endpoint,-endpointslice,*,bootstrapsigner,tokencleaner"}
`

// lowerCPUWeight halves the CPU weight of the nodes, so that timing-sensitive checks on other clusters get the CPU first.
func (k *Kind) lowerCPUWeight(ctx context.Context) {
	all, _ := k.nodes()
	for _, n := range all {
		_, _ = k.engine.Run(ctx, "update", "--cpu-shares", "512", n.String()) // a rootless engine may lack the CPU controller
	}
}

// usePatchDirectory makes kubeadm apply the patches that dropCPURequests writes to /kind. kubeadm ignores the other files there.
const usePatchDirectory = `kind: InitConfiguration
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

// lowCPUControlPlane is a kubeadm patch that saves CPU time. It collects garbage less often, and avoids RSA because every extra API
// server opens dozens of TLS connections to etcd. kind applies it from Kubernetes 1.36 on, where it uses this version of kubeadm's API.
const lowCPUControlPlane = `apiVersion: kubeadm.k8s.io/v1beta4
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

// lowCPUNodeAgents is a systemd drop-in that sets GOGC and GOMAXPROCS to save CPU time in the kubelet and containerd. Pods do not inherit it.
const lowCPUNodeAgents = `[Manager]
DefaultEnvironment=GOGC=300 GOMAXPROCS=%d
`

// supportProcessThreads returns the GOMAXPROCS for etcd, the kubelet and containerd. They mostly wait, and on a busy
// machine idle threads cost much of their CPU time. The components under test keep all cores, so that their races can show.
func supportProcessThreads() int { return max(1, runtime.NumCPU()/2) }

// isUncustomized reports whether the user supplies no configuration and no setup command. Only then is tuning sure to break nothing of theirs.
func (o *Options) isUncustomized() bool { return o.Base == nil && o.SetUp == "" }

// bootFiles returns the files that a node must have when it boots, by path.
func (o *Options) bootFiles() map[string]string {
	files := map[string]string{"/usr/local/sbin/getent": getentWrapper}
	if o.isUncustomized() {
		files["/etc/systemd/system.conf.d/conformance.conf"] = fmt.Sprintf(lowCPUNodeAgents, supportProcessThreads())
	}
	return files
}

// kubeadmPatches returns the tuning patches for c. They go before the user's patches in c, so that the user's take precedence.
func (o *Options) kubeadmPatches(c *v1alpha4.Cluster) []string {
	patches := []string{fewKubeletStats}
	if o.isUncustomized() {
		patches = append(patches, fmt.Sprintf(lowCPUControlPlane, supportProcessThreads()), rareHousekeeping)
	}
	if planes := slices.DeleteFunc(slices.Clone(c.Nodes), func(n v1alpha4.Node) bool { return n.Role == v1alpha4.WorkerRole }); len(planes) == 1 {
		patches = append(patches, noLeaderElection)
	}
	if o.isUncustomized() && !o.APIOnly {
		patches = append(patches, usePatchDirectory)
	}
	if o.isUncustomized() && o.APIOnly && !o.Lasting {
		patches = append(patches, noEndpointControllers)
	}
	if !o.Lasting && clusterPatches(c).Value(kindconfig.ClusterConfiguration, "etcd", "external") == nil {
		patches = append(patches, etcdInMemory)
	}
	return patches
}
