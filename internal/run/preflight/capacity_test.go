package preflight

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/kindcluster"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/run/schedule"
	"github.com/service-conformance/conformance/internal/util/containerengine"
)

func TestShortageCountsAllClustersThatExistAtOnce(t *testing.T) {
	traffic, api := schedule.Unit{CarriesTraffic: true, Cluster: kindcluster.Options{Workers: 5}}, schedule.Unit{}
	for i := range 30 {
		traffic.Items = append(traffic.Items, durations.Item{Declaration: &check.Declaration{Traffic: true}})
		api.Items = append(api.Items, durations.Item{Declaration: &check.Declaration{}, Server: strconv.Itoa(i)})
	}
	desktop := (&kindHost{Info: containerengine.Info{Kernel: "linuxkit", CPUs: 1, Memory: 8 << 30}}).capacity()
	if t.Setenv("GOMAXPROCS", ""); desktop.Cores() != 1 || !desktop.Remote() {
		t.Errorf("a virtual machine with one core: %d cores, %+v", desktop.Cores(), desktop)
	}
	copies := slices.Repeat([]schedule.Unit{traffic}, 3)
	for name, c := range map[string]struct {
		Capacity
		clusters int
		units    []schedule.Unit
		want     string
	}{
		"nodes fit":          {desktop, 2, []schedule.Unit{{}, {}, traffic}, ""},
		"API servers do not": {desktop, 2, []schedule.Unit{traffic, api}, "8.6 GiB"},
		"two copies":         {Capacity{inotifyLimit: 512}, 2, copies, ""},
		"three copies":       {Capacity{inotifyLimit: 512}, 3, copies, "702 inotify"},
		"cgroup v1":          {Capacity{inotifyLimit: 512, cgroupV1: true}, 3, copies, ""},
		"unknown":            {Capacity{}, 3, copies, ""},
	} {
		if got := c.Shortage(schedule.Machine{Cores: 4, Clusters: c.clusters}, c.units); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAQuickRunShrinksToTheInotifyLimit(t *testing.T) {
	for c, want := range map[Capacity]int{{}: 0, {inotifyLimit: 64}: 0, {inotifyLimit: 100}: 1, {inotifyLimit: 128}: 3, {inotifyLimit: 203}: 7, {inotifyLimit: 204}: 0, {inotifyLimit: 128, cgroupV1: true}: 0} {
		if got := c.QuickWorkers(3, 70); got != want {
			t.Errorf("%+v: got %d, want %d", c, got, want)
		}
	}
}
