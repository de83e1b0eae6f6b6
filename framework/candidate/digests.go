package candidate

import (
	"maps"
	"slices"
	"strings"
)

// digestSuffix marks the entries of Description.Components that hold digests: "NAME binary" maps to space-separated SHA-256 digests.
const digestSuffix = " binary"

// Digests maps each component to the digests of its tested binaries. A component has several digests if nodes ran different builds.
func (d *Description) Digests() map[string][]string {
	all := map[string][]string{}
	for key, value := range d.Components {
		if component, found := strings.CutSuffix(key, digestSuffix); found && strings.HasPrefix(value, "sha256:") {
			all[component] = strings.Fields(value)
		}
	}
	return all
}

// AddDigests records more binary digests, by component. It clones d.Components first, so copies of d are not affected.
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
