package schedule

import (
	"net/netip"
	"reflect"
	"testing"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
)

// A later cluster must get the checks that no earlier cluster can run, for lack of traffic nodes or of dual-stack support.
func TestFurtherClustersDecideWhatNoneBeforeThemCould(t *testing.T) {
	four, six := netip.MustParsePrefix("10.96.0.0/24"), netip.MustParsePrefix("fd00:10:96::/112")
	cluster := func(workers int, ranges ...netip.Prefix) kindcluster.Options {
		return kindcluster.Options{Workers: workers, ServiceCIDRs: ranges}
	}
	for name, c := range map[string]struct {
		clusters []kindcluster.Options
		want     [][]harness.Sharing
	}{
		"the matrix": {
			[]kindcluster.Options{cluster(0, four), cluster(0, four), cluster(2, four, six), cluster(2, six, four)},
			[][]harness.Sharing{nil, {harness.OwnRange}, {harness.OwnRange, harness.BothFamilies, harness.WithNodes}, {harness.OwnRange}},
		},
		"nodes at first": {
			[]kindcluster.Options{cluster(2, four), cluster(2, four), cluster(2, four, six)},
			[][]harness.Sharing{nil, {harness.OwnRange}, {harness.OwnRange, harness.BothFamilies}},
		},
		"no workers at all": {
			[]kindcluster.Options{cluster(0, four), cluster(0, four, six), cluster(0, six, four)},
			[][]harness.Sharing{nil, {harness.OwnRange, harness.BothFamilies, harness.WithNodes}, {harness.OwnRange}},
		},
		"both families at first": {
			[]kindcluster.Options{cluster(2, four, six), cluster(2, four)},
			[][]harness.Sharing{nil, {harness.OwnRange}},
		},
		"both families without nodes": {
			[]kindcluster.Options{cluster(0, four, six), cluster(2, four, six)},
			[][]harness.Sharing{nil, {harness.OwnRange, harness.BothFamilies, harness.WithNodes}},
		},
	} {
		for i := range c.clusters {
			if got := checkClassesFor(c.clusters, i); !reflect.DeepEqual(got, c.want[i]) {
				t.Errorf("%s, cluster %d: %v, want %v", name, i, got, c.want[i])
			}
		}
	}
}
