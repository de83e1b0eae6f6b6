package preflight

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"

	"github.com/service-conformance/conformance/internal/run/schedule"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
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
	neighborLimits       neighborEntries
	cgroupV1, isRemote   bool
}

// KindCapacity queries the container engine, which may run in a virtual machine. It ignores errors, because the function Kind reports them.
// It reads the limits of another kernel only if clusters are given, and may pull their node image for that.
func KindCapacity(ctx context.Context, out io.Writer, clusters []kindcluster.Options) Capacity {
	engine, err := containerengine.Detect()
	if err != nil {
		return Capacity{}
	}
	query, cancel := context.WithTimeout(ctx, engineTimeout)
	defer cancel()
	info, err := engine.Info(query)
	if err == nil && !info.SharesKernel() && len(clusters) > 0 {
		image := clusters[0].Images()[0]
		if _, err := engine.Run(query, "image", "inspect", "--", image); err != nil {
			fmt.Fprintln(out, "pulling", image)
			_, _ = engine.Run(ctx, "pull", "--", image) // kind tries again, and reports a failure
		}
	}
	query, cancel = context.WithTimeout(ctx, engineTimeout) // the pull has no time limit
	defer cancel()
	host := newKindHost(query, engine, info, clusters)
	return host.capacity()
}

func (h *kindHost) capacity() Capacity {
	const systemReserve = 512 << 20
	return Capacity{
		cores: h.CPUs, memory: cmp.Or(h.availableMemory, max(0, h.Memory-systemReserve)), inotifyLimit: int64(h.sysctl(inotifyInstancesSysctl)),
		neighborLimits: h.neighborLimits(), cgroupV1: h.CgroupV1, isRemote: h.isRemote,
	}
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

// countLoad returns how many traffic checks the i-th cluster runs, and how many extra API servers it has at once.
func countLoad(m schedule.Machine, units []schedule.Unit, i int) (trafficChecks, extraServers int) {
	servers := map[string]bool{}
	for _, item := range units[i].Items {
		if item.Traffic && units[i].CarriesTraffic {
			trafficChecks++
		} else {
			servers[item.Server] = true // the key "" counts as one more server, for checks that need other IP families
		}
	}
	return trafficChecks, min(len(servers), schedule.Servers(m.Share(units, i)))
}

// Shortage returns a message if the host lacks the memory, inotify instances or neighbor entries to run the m.Clusters largest clusters at once, or else "".
func (c Capacity) Shortage(m schedule.Machine, units []schedule.Unit) string {
	var memory, inotify []int64
	for i, u := range units {
		traffic, pool := countLoad(m, units, i)
		memory = append(memory, controlPlaneMemory+int64(u.Nodes()-1)*workerMemory+int64(pool)*kindcluster.ServerMemory)
		inotify = append(inotify, int64(estimateInotifyInstances(u.Nodes(), traffic, pool, c.cgroupV1)))
	}
	if need := sumOfLargest(memory, m.Clusters); c.memory > 0 && need > c.memory {
		return fmt.Sprintf("they need up to %.1f GiB of memory, and %.1f GiB is available", float64(need)/(1<<30), float64(c.memory)/(1<<30))
	}
	if need := sumOfLargest(inotify, m.Clusters); c.inotifyLimit > 0 && need > c.inotifyLimit {
		return fmt.Sprintf("they need about %d inotify instances, and %s is %d", need, inotifyInstancesSysctl, c.inotifyLimit)
	}
	return c.neighborShortage(m, units)
}

func sumOfLargest(needs []int64, n int) (sum int64) {
	slices.Sort(needs)
	for _, need := range needs[max(0, len(needs)-n):] {
		sum += need
	}
	return sum
}
