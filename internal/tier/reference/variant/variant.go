// Package variant is the registry of the reference implementation's legal variants. A variant is the opposite of a fault (a deliberate bug):
// it changes the reference to behave like some real system, violates no MUST requirement, and so must pass the checks.
//
// The code that implements a variant registers it in a package variable, and asks Set.Has whether it is enabled.
package variant

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strings"
)

// Variant is one way in which the reference implementation can behave differently and still conform.
type Variant struct {
	Name string
	// Description is a sentence about what differs.
	Description string
	// Like names a real system that behaves this way.
	Like string
	// Group, if set, names a set of mutually exclusive variants.
	Group string
	// ChangesRules is set if the variant changes which behavior is correct, as a different Kubernetes version would. Some faults
	// (deliberate bugs) may then be legal.
	ChangesRules bool
	// Subsumes names the faults (deliberate bugs) that change nothing with this variant, because the variant already includes their behavior.
	Subsumes []string
}

// Set is a combination of variants, sorted by name. The zero value is the reference implementation without variants.
type Set []*Variant

var registry Set

// Register adds a variant. Call it only during package initialization.
func Register(v Variant) *Variant {
	i, taken := slices.BinarySearch(registry.Names(), v.Name)
	if taken || v.Name == "" || v.Description == "" || v.Like == "" {
		panic(fmt.Sprintf("variant %q needs a unique name, a description and a real system", v.Name))
	}
	registry = slices.Insert(registry, i, &v)
	return &v
}

// All returns every variant, sorted by name.
func All() []*Variant { return slices.Clone(registry) }

// Parse returns the variants with the given names.
func Parse(names ...string) (set Set, err error) {
	known := registry.Names()
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		i := slices.Index(known, name)
		if i < 0 {
			return nil, fmt.Errorf("unknown variant %q; choose from %s", name, strings.Join(known, ", "))
		}
		if others := set.membersOfGroup(registry[i]); len(others) > 0 {
			return nil, fmt.Errorf("variants %s and %s exclude each other; choose one", others[0].Name, name)
		}
		set = append(set, registry[i])
	}
	return set, nil
}

// Draw returns a pseudo-random set of variants that depends on seed. From each group it picks one member or none, all equally likely. A
// variant without a group is picked half of the time. Registering a new variant does not change the picks from other groups.
func Draw(seed uint64) (set Set) {
	for _, v := range registry {
		group, stream := registry.membersOfGroup(v), fnv.New64a()
		fmt.Fprint(stream, group[0].Name)
		if rand.New(rand.NewPCG(seed, stream.Sum64())).IntN(len(group)+1) == slices.Index(group, v) {
			set = append(set, v)
		}
	}
	return set
}

// membersOfGroup returns the members of s that are v itself or are in the same Group as v.
func (s Set) membersOfGroup(v *Variant) Set {
	return slices.DeleteFunc(slices.Clone(s), func(other *Variant) bool { return other != v && (v.Group == "" || other.Group != v.Group) })
}

// Has reports whether a variant is enabled.
func (s Set) Has(v *Variant) bool { return slices.Contains(s, v) }

// Subsumes reports whether the named fault (a deliberate bug) changes nothing, because one of these variants already includes its behavior.
func (s Set) Subsumes(fault string) bool {
	return slices.ContainsFunc(s, func(v *Variant) bool { return slices.Contains(v.Subsumes, fault) })
}

// Names returns the names of the variants.
func (s Set) Names() (names []string) {
	for _, v := range s {
		names = append(names, v.Name)
	}
	return names
}

// String returns the comma-separated names, in the format of the --variant flag.
func (s Set) String() string { return strings.Join(s.Names(), ",") }
