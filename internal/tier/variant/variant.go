// Package variant is the registry of the reference's legal variants. A variant is the counterpart of a fault: it differs from
// the plain reference as some real system does, breaks no MUST, and so must pass.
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

// Variant is one legal way to differ from the plain reference.
type Variant struct {
	Name string
	// Description is a sentence about what differs.
	Description string
	// Like names a real system that behaves this way.
	Like string
	// Group, if set, is shared by variants that exclude each other.
	Group string
	// ChangesRules is set if the variant changes what is correct, as a version or a declaration does. Some faults are then no bugs.
	ChangesRules bool
	// Subsumes names the faults that change nothing with this variant, because it does the same in more cases.
	Subsumes []string
}

// Set is a combination of variants, sorted by name. The zero value is the plain reference.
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
		if others := set.groupOf(registry[i]); len(others) > 0 {
			return nil, fmt.Errorf("variants %s and %s exclude each other; choose one", others[0].Name, name)
		}
		set = append(set, registry[i])
	}
	return set, nil
}

// Draw returns the random combination for a seed. In each group, every member is as likely as no member, and a variant
// without a group is in half of the combinations. Adding a variant changes only the draws from its own group.
func Draw(seed uint64) (set Set) {
	for _, v := range registry {
		group, stream := registry.groupOf(v), fnv.New64a()
		fmt.Fprint(stream, group[0].Name)
		if rand.New(rand.NewPCG(seed, stream.Sum64())).IntN(len(group)+1) == slices.Index(group, v) {
			set = append(set, v)
		}
	}
	return set
}

// groupOf returns the members of the set that are v or exclude it.
func (s Set) groupOf(v *Variant) Set {
	return slices.DeleteFunc(slices.Clone(s), func(other *Variant) bool { return other != v && (v.Group == "" || other.Group != v.Group) })
}

// Has reports whether a variant is enabled.
func (s Set) Has(v *Variant) bool { return slices.Contains(s, v) }

// Subsumes reports whether a fault changes nothing with these variants.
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

// String returns the set as --variant takes it.
func (s Set) String() string { return strings.Join(s.Names(), ",") }
