package preflight

import (
	"fmt"

	"github.com/service-conformance/conformance/internal/run/schedule"
)

const inotifyInstancesSysctl = "fs.inotify.max_user_instances"

// The inotify instances that processes hold, as measured with Kubernetes 1.37. All nodes share the limit of one user.
const (
	inotifyPerNode         = 14 // systemd, containerd, the kubelet and kube-proxy
	inotifyPerAPIServer    = 6
	inotifyPerControlPlane = inotifyPerAPIServer + 7 // with kube-controller-manager
	inotifyForHost         = 12                      // an allowance for the host's own daemons
)

// estimateInotifyInstances estimates how many inotify instances a cluster takes. On cgroup v2, containerd also holds one for every
// container and sandbox, to detect out-of-memory events.
func estimateInotifyInstances(nodes, trafficChecks, extraServers int, cgroupV1 bool) int {
	n := inotifyPerControlPlane + nodes*inotifyPerNode + extraServers*inotifyPerAPIServer
	if !cgroupV1 {
		n += estimateContainers(nodes, trafficChecks) + extraServers
	}
	return n
}

// inotifyNeed holds the number of inotify instances without which a cluster fails, and the number that it takes if they are available.
type inotifyNeed struct{ required, peak int }

// planInotify returns the need of the most demanding cluster. Test pods and extra API servers work without an instance, but take those that are left.
// The kubelet and kube-proxy exit if they get none. So the peak is required only if checks may restart kube-proxy, which those of --quick never do.
func planInotify(m schedule.Machine, units []schedule.Unit, quick, cgroupV1 bool) (need inotifyNeed) {
	for i, u := range units {
		traffic, servers := countLoad(m, units, i)
		peak := inotifyForHost + estimateInotifyInstances(u.Nodes(), traffic, servers, cgroupV1)
		required := peak
		if quick || traffic == 0 {
			required = inotifyForHost + estimateInotifyInstances(u.Nodes(), 0, 0, cgroupV1)
		}
		need = inotifyNeed{max(need.required, required), max(need.peak, peak)}
	}
	return need
}

func (h *kindHost) checkInotify(nodes int) Finding {
	const name, watchesPerNode = "inotify", 8192
	instances, watches := h.sysctl(inotifyInstancesSysctl), h.sysctl("fs.inotify.max_user_watches")
	if instances == 0 || watches == 0 {
		return Finding{name, "not checked: the limits of the engine's kernel are not readable", "", OK}
	}
	detail := fmt.Sprintf("max_user_instances=%d, max_user_watches=%d", instances, watches)
	fix := h.sudo(fmt.Sprintf("sysctl fs.inotify.max_user_instances=%d fs.inotify.max_user_watches=%d",
		max(instances, 1024, h.inotify.peak), max(watches, 524288, nodes*watchesPerNode)))
	switch {
	case instances < h.inotify.required:
		return Finding{name, fmt.Sprintf("%s: a %d-node cluster needs about %d instances for these checks", detail, nodes, h.inotify.required), fix, Problem}
	case watches < nodes*watchesPerNode:
		return Finding{name, fmt.Sprintf("%s: a %d-node cluster may run out of watches", detail, nodes), fix, Warning}
	case instances < h.inotify.peak:
		return Finding{name, fmt.Sprintf("%s: enough for the run, but it may leave no instances for other programs until it ends", detail), fix, Warning}
	}
	return Finding{name, detail, "", OK}
}
