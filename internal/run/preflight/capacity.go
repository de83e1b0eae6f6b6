package preflight

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"

	"github.com/service-conformance/conformance/framework/kindcluster"
	"github.com/service-conformance/conformance/internal/run/schedule"
	"github.com/service-conformance/conformance/internal/util/containerengine"
)

// Memory allowances for the nodes of a kind cluster, in bytes. Nodes that ran test pods were measured at 1,540 MiB and
// 620 MiB.
const (
	controlPlaneMemory = 1600 << 20
	workerMemory       = 650 << 20
)

// Capacity holds the resources that the nodes' host offers to all kind clusters together. Zero means unknown.
type Capacity struct {
	cores                int
	memory, inotifyLimit int64
	cgroupV1, isRemote   bool
}

// KindCapacity queries the container engine, which may run in a virtual machine. It ignores errors, because the function Kind reports them.
func KindCapacity(ctx context.Context) Capacity {
	ctx, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	var info containerengine.Info
	if engine, err := containerengine.Detect(); err == nil {
		info, _ = engine.Info(ctx)
	}
	host := newKindHost(info)
	return host.capacity()
}

func (h *kindHost) capacity() Capacity {
	const systemReserve = 512 << 20
	return Capacity{h.CPUs, cmp.Or(h.availableMemory, max(0, h.Memory-systemReserve)), int64(h.sysctl(inotifyInstancesSysctl)), h.CgroupV1, h.Kernel != "" && h.rootFS == nil}
}

// Cores returns the number of cores to plan for. The environment variable GOMAXPROCS overrides the detected number.
func (c Capacity) Cores() int {
	if own := runtime.GOMAXPROCS(0); c.cores == 0 || own < c.cores || os.Getenv("GOMAXPROCS") != "" {
		return own
	}
	return c.cores
}

// Remote reports whether the nodes run on a different kernel from this process.
func (c Capacity) Remote() bool { return c.isRemote }

// KnowsInotify reports whether Shortage accounts for inotify instances.
func (c Capacity) KnowsInotify() bool { return c.inotifyLimit > 0 }

// MostQuickBackends is the number of backend pods of the largest --quick check. Every other --quick check has at most PodsPerCheck. `make budget`
// verifies both numbers.
const (
	MostQuickBackends = 10
	PodsPerCheck      = 8
)

// QuickWorkers returns how many --quick checks can run in parallel within the inotify limit, if that limit is too low for the default number. It
// returns 0 if the limit is high enough, or too low for even one check.
func (c Capacity) QuickWorkers(nodes, trafficChecks int) int {
	if c.cgroupV1 || int(c.inotifyLimit) >= estimateInotifyInstances(nodes, trafficChecks, false) {
		return 0
	}
	const hostReserve = 12 // inotify instances for the host's own daemons
	pods := (int(c.inotifyLimit) - hostReserve - estimateInotifyInstances(nodes, 0, false)) / containersPerPod
	shared := 2*nodes + 2 // a client and a host network pod on each node, a second client, and one for DNS
	return max(0, (pods-shared-(MostQuickBackends-PodsPerCheck))/PodsPerCheck)
}

// Shortage returns a message if the host lacks the memory or inotify instances to run the m.Clusters largest clusters at once, or else "".
func (c Capacity) Shortage(m schedule.Machine, units []schedule.Unit) string {
	var memory, inotify []int64
	for i, u := range units {
		servers, traffic := map[string]bool{}, 0
		for _, item := range u.Items {
			if item.Traffic && u.CarriesTraffic {
				traffic++
			} else {
				servers[item.Server] = true // the key "" counts as one more server, for checks that need other IP families
			}
		}
		pool := min(len(servers), schedule.Servers(m.Share(units, i)))
		memory = append(memory, controlPlaneMemory+int64(u.Nodes()-1)*workerMemory+int64(pool)*kindcluster.ServerMemory)
		inotify = append(inotify, int64(estimateInotifyInstances(u.Nodes(), traffic, c.cgroupV1)))
	}
	if need := sumOfLargest(memory, m.Clusters); c.memory > 0 && need > c.memory {
		return fmt.Sprintf("they need up to %.1f GiB of memory, and %.1f GiB is available", float64(need)/(1<<30), float64(c.memory)/(1<<30))
	}
	if need := sumOfLargest(inotify, m.Clusters); c.inotifyLimit > 0 && need > c.inotifyLimit {
		return fmt.Sprintf("they need about %d inotify instances, and %s is %d", need, inotifyInstancesSysctl, c.inotifyLimit)
	}
	return ""
}

func sumOfLargest(needs []int64, n int) (sum int64) {
	slices.Sort(needs)
	for _, need := range needs[max(0, len(needs)-n):] {
		sum += need
	}
	return sum
}
