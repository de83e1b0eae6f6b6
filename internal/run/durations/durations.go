// Package durations knows how long checks take on a cluster, and which of them come first.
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

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/runner"
	"github.com/service-conformance/conformance/framework/spec"
)

// Records are milliseconds on kind, by check name and Service CIDR. `make durations` records them.
type Records map[string]map[string]int64

// Milliseconds is the record of a check on a Service CIDR, or else its longest one. It is 0 for an unknown check.
func (r Records) Milliseconds(name, cidr string) int64 {
	return cmp.Or(r[name][cidr], slices.Max(slices.AppendSeq([]int64{0}, maps.Values(r[name]))))
}

// SlowSuffix ends the name of a second record, for a check that takes much longer with --slow.
const SlowSuffix = " --slow"

//go:embed durations.json
var embedded []byte

var recorded = sync.OnceValue(func() (all Records) {
	if err := json.Unmarshal(embedded, &all); err != nil {
		panic(fmt.Sprintf("embedded durations.json: %v", err))
	}
	return all
})

const (
	// How many checks overlap on one cluster: the sum of their durations over the time that they take together.
	trafficOverlap, apiOverlap = 7, 5
	// What a check without a record is expected to take.
	trafficDefault, apiDefault = 20 * time.Second, time.Second
)

// Creation is the expected time to create a kind cluster. It fits the 26 s of one node and the 89 s of six, on two cores.
func Creation(nodes int) time.Duration { return time.Duration(13+13*nodes) * time.Second }

// Item is one check on one Service CIDR.
type Item struct {
	*check.Declaration
	// ServiceCIDR is empty for a check that names none.
	ServiceCIDR string
	// Time is what the item is expected to add to the time of its cluster.
	Time time.Duration
	// Alone is what it takes from start to end.
	Alone time.Duration
	// First says that it is about a requirement that defines a behavior, and needs no other API server than one for smallestWithBands.
	First bool
	// Serial says that it runs while no other check does.
	Serial bool
	// Server identifies the extra API server that it needs by its ranges, or is empty.
	Server string
}

// smallestWithBands is the Service CIDR that shows both bands soonest.
const smallestWithBands = "10.96.0.0/27"

// Key identifies the item on its cluster.
func (i Item) Key() string { return check.DisplayName(i.Name, i.ServiceCIDR) }

// ID is Key with the short name of the check.
func (i Item) ID() string {
	return check.DisplayName(spec.DefaultCheckNames().ID(i.Name), i.ServiceCIDR)
}

// serverStart is the time that an extra API server takes from a run, by its use of the processors.
const serverStart = 20 * time.Second

// Cost is what the item takes if it is the only one on its API server. A serial one keeps the other workers waiting.
func (i Item) Cost() time.Duration {
	return i.Alone*time.Duration(1+(apiOverlap-1)*count(i.Serial)) + serverStart*time.Duration(count(i.Server != ""))
}

// Items returns what a selection runs on a cluster whose Service CIDR is the only one of s.ServiceCIDRs.
func Items(s runner.Selection) (items []Item) {
	own := strings.Join(s.ServiceCIDRs, "")
	for d, cidr := range s.Each() {
		defines := slices.ContainsFunc(spec.Behaviors(), func(b spec.Behavior) bool { return slices.Contains(b.DefinedBy, d.Requirements[0]) })
		item := Item{Declaration: d, ServiceCIDR: cidr, First: defines && !d.Slow && (d.SharingOn(cidr, own) != check.OtherServer || cidr == smallestWithBands)}
		if item.Serial = d.SerialOn(cidr, own); d.SharingOn(cidr, own) == check.OtherServer {
			_, nodePorts := d.Ranges()
			item.Server = cidr + " " + nodePorts
		}
		if !d.Slow || s.Slow {
			item.Alone, item.Time = expected(d, cidr, own, s.Slow, s.Essential)
			if long, _ := d.Scheduling(); long && recorded()[d.Name] == nil {
				item.Alone = 3 * time.Minute // as long as the longest waits, so that it starts early
			}
		}
		items = append(items, item)
	}
	return items
}

func expected(d *check.Declaration, cidr, own string, slow, essential bool) (alone, added time.Duration) {
	took, overlap := apiDefault, time.Duration(apiOverlap)
	if d.Traffic {
		took, overlap = trafficDefault, trafficOverlap
	}
	name := recorded().Key(d.Name, slow, essential)
	took = cmp.Or(time.Duration(recorded().Milliseconds(name, cmp.Or(cidr, own)))*time.Millisecond, took)
	if d.SerialOn(cidr, own) {
		return took, took
	}
	return took, took / overlap
}

// EssentialSuffix marks the records of a certificate, whose samples are smaller than those of --slow.
const EssentialSuffix = " --essential"

// Key returns the name under which a check is recorded for a kind of run.
func (r Records) Key(name string, slow, essential bool) string {
	switch {
	case essential && r[name+EssentialSuffix] != nil:
		return name + EssentialSuffix
	case slow && r[name+SlowSuffix] != nil:
		return name + SlowSuffix
	}
	return name
}
