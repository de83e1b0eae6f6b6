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

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/runner"
	"github.com/service-conformance/conformance/framework/spec"
)

// Records are durations on kind in milliseconds, by check name and Service CIDR. `make durations` records them.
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
	// The expected durations of checks that have no record.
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
	// Alone is the item's own duration, from start to end.
	Alone time.Duration
	// First means that the item tests a defining requirement of a behavior, and needs no extra API server except for smallestWithBands.
	First bool
	// Serial means that no other check runs at the same time.
	Serial bool
	// Server has the ranges of the extra API server that the item needs, or is empty.
	Server string
}

// smallestWithBands is the smallest Service CIDR that has both a static and a dynamic band, so it is the quickest to fill.
const smallestWithBands = "10.96.0.0/27"

// Key identifies the item on its cluster.
func (i Item) Key() string { return check.DisplayName(i.Name, i.ServiceCIDR) }

// ID is Key with the short name of the check.
func (i Item) ID() string {
	return check.DisplayName(spec.DefaultCheckNames().ID(i.Name), i.ServiceCIDR)
}

// serverStart is the time that starting an extra API server adds to a run, through its CPU use.
const serverStart = 20 * time.Second

// Cost is the worker time of the item, including the start of its extra API server. A serial item also keeps the other workers waiting.
func (i Item) Cost() time.Duration {
	return i.Alone*time.Duration(1+(apiOverlap-1)*boolToInt(i.Serial)) + serverStart*time.Duration(boolToInt(i.Server != ""))
}

// Items returns what a selection runs on a cluster whose Service CIDR is the only one of s.ServiceCIDRs.
func Items(s runner.Selection) (items []Item) {
	own := strings.Join(s.ServiceCIDRs, "")
	for d, cidr := range s.Each() {
		defines := slices.ContainsFunc(spec.Behaviors(), func(b spec.Behavior) bool { return slices.Contains(b.DefinedBy, d.Requirements[0]) })
		item := Item{Declaration: d, ServiceCIDR: cidr, First: defines && !d.Slow && (d.SharingOn(cidr, own) != check.OtherServer || cidr == smallestWithBands)}
		item.Serial = d.SerialOn(cidr, own)
		if d.SharingOn(cidr, own) == check.OtherServer {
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
