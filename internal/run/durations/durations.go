// Package durations holds the recorded durations of checks, and derives their start order and the time left in a run. Start with Items.
package durations

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/runner"
)

// Records holds the durations of checks on kind in milliseconds, keyed by check ID and then by Service CIDR. hack/measure records them.
type Records map[string]map[string]int64

// Milliseconds returns a check's duration on cidr or, if none is recorded, its longest duration. It returns 0 for an unknown check.
func (r Records) Milliseconds(id, cidr string) int64 {
	return cmp.Or(r[id][cidr], slices.Max(slices.AppendSeq([]int64{0}, maps.Values(r[id]))))
}

// SlowSuffix is appended to a check's ID in Records if the check has a separate, very different duration for runs with --slow.
const SlowSuffix = " --slow"

//go:embed durations.json
var durationsJSON []byte

var recordedDurations = sync.OnceValue(func() (all Records) {
	if err := json.Unmarshal(durationsJSON, &all); err != nil {
		panic(fmt.Sprintf("embedded durations.json: %v", err))
	}
	return all
})

const (
	// These are the average numbers of traffic checks and of API checks that run concurrently on one cluster.
	trafficCheckConcurrency, apiCheckConcurrency = 7, 5
	// The expected durations of checks that have no record.
	defaultTrafficDuration, defaultAPIDuration = 20 * time.Second, time.Second
)

// Creation returns the expected time to create a kind cluster. The formula fits measurements on two cores: 26 s for one node, and 89 s for six.
func Creation(nodes int) time.Duration { return time.Duration(13+13*nodes) * time.Second }

// Item is one check on one Service CIDR.
type Item struct {
	*harness.Declaration
	// ServiceCIDR is empty for a check that does not ask for a specific one.
	ServiceCIDR string
	// Time is the time that the item is expected to add to its cluster's run, given that checks run concurrently.
	Time time.Duration
	// Alone is the expected time from the item's start to its end.
	Alone time.Duration
	// First marks a check to run early: it tests a defining requirement of a sixbehaviors.Behavior, and needs no extra API server with a large range to fill.
	First bool
	// Serial means that no other check runs at the same time.
	Serial bool
	// Server identifies the extra API server that the item needs, by its Service CIDR and node port range. It is empty if none is needed.
	Server string
}

// smallestBandedCIDR is the smallest Service CIDR that is split into bands for static and dynamic cluster IPs, and so the quickest one to fill.
const smallestBandedCIDR = "10.96.0.0/27"

// Key identifies the item on its cluster.
func (i Item) Key() string { return result.DisplayName(i.Name, i.ServiceCIDR) }

// ID is like Key, but uses the check's short ID instead of its full name.
func (i Item) ID() string {
	return result.DisplayName(checkid.Of(i.Name), i.ServiceCIDR)
}

// serverStartCost is the time that starting an extra API server adds to a run, because the startup takes CPU from the checks.
const serverStartCost = 20 * time.Second

// Cost returns the worker time that the item uses. That includes starting its extra API server, and the time that other workers wait for a serial item.
func (i Item) Cost() time.Duration {
	return i.Alone*time.Duration(1+(apiCheckConcurrency-1)*boolToInt(i.Serial)) + serverStartCost*time.Duration(boolToInt(i.Server != ""))
}

// Items returns the checks that s selects for one cluster. s.ServiceCIDRs must have at most one entry, the cluster's Service CIDR.
func Items(s runner.Selection) (items []Item) {
	own := strings.Join(s.ServiceCIDRs, "")
	for d, cidr := range s.Each() {
		defines := slices.ContainsFunc(sixbehaviors.All(), func(b sixbehaviors.Behavior) bool { return slices.Contains(b.DefinedBy, d.Requirements[0]) })
		long := d.Slow || d.Search != "" // a search takes the whole run, so nothing may wait for it
		item := Item{Declaration: d, ServiceCIDR: cidr, First: defines && !long && (d.SharingOn(cidr, own) != harness.OtherServer || cidr == smallestBandedCIDR)}
		item.Serial = d.SerialOn(cidr, own)
		if d.SharingOn(cidr, own) == harness.OtherServer {
			_, nodePorts := d.Ranges()
			item.Server = cidr + " " + nodePorts
		}
		if !d.Slow || s.Slow {
			item.Alone, item.Time = expectedDurations(d, cidr, own, s.Slow, s.Essential)
			if d.Long && recordedDurations()[checkid.Of(d.Name)] == nil {
				item.Alone = 3 * time.Minute // the check is marked as long but has no recorded duration: assume the worst, so that it starts early
			}
		}
		items = append(items, item)
	}
	return items
}

func expectedDurations(d *harness.Declaration, cidr, own string, slow, essential bool) (alone, added time.Duration) {
	took, overlap := defaultAPIDuration, time.Duration(apiCheckConcurrency)
	if d.Traffic {
		took, overlap = defaultTrafficDuration, trafficCheckConcurrency
	}
	name := recordedDurations().Key(checkid.Of(d.Name), slow, essential)
	took = cmp.Or(time.Duration(recordedDurations().Milliseconds(name, cmp.Or(cidr, own)))*time.Millisecond, took)
	if d.SerialOn(cidr, own) {
		return took, took
	}
	return took, took / overlap
}

// EssentialSuffix is like SlowSuffix, for the --essential runs that certification uses. Those runs take smaller samples than --slow runs.
const EssentialSuffix = " --essential"

// Key returns the key of the named check's durations. It has the suffix for an --essential or --slow run only if such a record exists.
func (r Records) Key(name string, slow, essential bool) string {
	switch {
	case essential && r[name+EssentialSuffix] != nil:
		return name + EssentialSuffix
	case slow && r[name+SlowSuffix] != nil:
		return name + SlowSuffix
	}
	return name
}
