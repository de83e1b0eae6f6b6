package candidate

import (
	"maps"
	"slices"
	"strings"
)

// digestSuffix ends the keys of Description.Components whose values are the digests of a component's binaries, separated by spaces.
const digestSuffix = " binary"

// Digests returns the digests of the binaries that were tested, by component. There are several if nodes or clusters differed.
func (d *Description) Digests() map[string][]string {
	all := map[string][]string{}
	for key, value := range d.Components {
		if component, found := strings.CutSuffix(key, digestSuffix); found && strings.HasPrefix(value, "sha256:") {
			all[component] = strings.Fields(value)
		}
	}
	return all
}

// AddDigests adds to Digests. Copies of the description are not affected.
func (d *Description) AddDigests(more map[string][]string) {
	for component, digests := range more {
		if len(digests) == 0 {
			continue
		}
		all := slices.Concat(d.Digests()[component], digests)
		slices.Sort(all)
		components := map[string]string{}
		maps.Copy(components, d.Components)
		components[component+digestSuffix] = strings.Join(slices.Compact(all), " ")
		d.Components = components
	}
}
