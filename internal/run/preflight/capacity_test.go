package preflight

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/run/schedule"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
	"github.com/service-conformance/conformance/internal/util/containerengine"
)

func TestShortageCountsAllClustersThatExistAtOnce(t *testing.T) {
	traffic, api := schedule.Unit{CarriesTraffic: true, Cluster: kindcluster.Options{Workers: 5}}, schedule.Unit{}
	for i := range 30 {
		traffic.Items = append(traffic.Items, durations.Item{Declaration: &harness.Declaration{Traffic: true}})
		api.Items = append(api.Items, durations.Item{Declaration: &harness.Declaration{}, Server: strconv.Itoa(i)})
	}
	desktop := (&kindHost{Info: containerengine.Info{Kernel: "linuxkit", CPUs: 1, Memory: 8 << 30}, isRemote: true}).capacity()
	if t.Setenv("GOMAXPROCS", ""); desktop.Cores() != 1 || !desktop.Remote() {
		t.Errorf("a virtual machine with one core: %d cores, %+v", desktop.Cores(), desktop)
	}
	copies := slices.Repeat([]schedule.Unit{traffic}, 3)
	traffic.Cluster.ServiceCIDRs = []netip.Prefix{netip.MustParsePrefix("10.96.0.0/16")}
	ipv4 := slices.Repeat([]schedule.Unit{traffic}, 4)
	traffic.Cluster.ServiceCIDRs = append(traffic.Cluster.ServiceCIDRs, netip.MustParsePrefix("fd00::/112"))
	dualStack, stock := slices.Repeat([]schedule.Unit{traffic}, 4), (&kindHost{}).capacity()
	raised := (&kindHost{readKernelFile: fstest.MapFS{"proc/sys/net/ipv6/neigh/default/gc_thresh3": {Data: []byte("8192\n")}}.ReadFile}).capacity()
	for name, c := range map[string]struct {
		Capacity
		clusters int
		units    []schedule.Unit
		want     string
	}{
		"nodes fit":          {desktop, 2, []schedule.Unit{{}, {}, traffic}, ""},
		"API servers do not": {desktop, 2, []schedule.Unit{traffic, api}, "8.6 GiB"},
		"two copies":         {Capacity{inotifyLimit: 640}, 2, copies, ""},
		"extra API servers":  {Capacity{inotifyLimit: 100, cgroupV1: true}, 2, []schedule.Unit{api, api}, "126 inotify"},
		"three copies":       {Capacity{inotifyLimit: 512}, 3, copies, "885 inotify"},
		"cgroup v1":          {Capacity{inotifyLimit: 512, cgroupV1: true}, 3, copies, ""},
		"two dual-stack":     {stock, 2, dualStack, ""},
		"four dual-stack":    {stock, 4, dualStack, "1584 neighbor entries, and net.ipv6.neigh.default.gc_thresh3"},
		"four IPv4":          {stock, 4, ipv4, ""},
		"a larger table":     {raised, 4, dualStack, ""},
		"unknown":            {Capacity{}, 3, copies, ""},
	} {
		if got := c.Shortage(schedule.Machine{Cores: 4, Clusters: c.clusters}, c.units); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWhichRunsFitAnInotifyLimit(t *testing.T) {
	cluster := func(workers, traffic int) schedule.Unit {
		u := schedule.Unit{CarriesTraffic: true, Cluster: kindcluster.Options{Workers: workers}}
		for i := range traffic + 30 {
			u.Items = append(u.Items, durations.Item{Declaration: &harness.Declaration{Traffic: i < traffic}, Server: strconv.Itoa(i)})
		}
		return u
	}
	for name, c := range map[string]struct {
		unit        schedule.Unit
		quick, fits bool
		limit       int
	}{
		"--quick on stock Ubuntu":    {cluster(2, 70), true, true, 128},
		"--quick with five workers":  {cluster(5, 70), true, false, 128},
		"no traffic on stock Ubuntu": {cluster(0, 0), false, true, 128},
		"all suites on stock Ubuntu": {cluster(2, 400), false, false, 128},
		"no room for API servers":    {cluster(5, 400), false, false, 400},
		"hack/prepare-runner.sh":     {cluster(5, 400), false, true, 512},
	} {
		if got := planInotify(schedule.Machine{Cores: 8, Clusters: 1}, []schedule.Unit{c.unit}, c.quick, false); (got.required <= c.limit) != c.fits || got.peak < got.required {
			t.Errorf("%s: got %+v with a limit of %d", name, got, c.limit)
		}
	}
}
