// Package nodenames shortens the node names of real clusters for display. Test pods are named after their node, so their names get shorter too.
package nodenames

import (
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/result/verdict"
)

const maxUnshortenedLength = 16

var (
	compoundNamePattern = regexp.MustCompile(`^[a-z0-9]+([-.]+[a-z0-9]+)+$`)
	// roleSuffixPattern matches a role suffix, as in the names of kind's nodes.
	roleSuffixPattern = regexp.MustCompile(`-((control-plane|worker|master|node|server|agent)-?[0-9]*)$`)
)

// Names maps the long names of nodes to short ones.
type Names map[string]string

// Shorten gives each long name a short one that no other node has. Unless two collide, a short name depends only on its own
// long name, so it is the same in every failure.
func Shorten(nodes []string) Names {
	names := Names{}
	for _, node := range nodes {
		for _, short := range shortNameCandidates(node) {
			if !slices.ContainsFunc(nodes, func(other string) bool {
				return other != node && (other == short || slices.Contains(shortNameCandidates(other), short))
			}) {
				names[node] = short
				break
			}
		}
	}
	return names
}

// shortNameCandidates returns shorter names for a node, the best first.
func shortNameCandidates(node string) (all []string) {
	if len(node) <= maxUnshortenedLength || !compoundNamePattern.MatchString(node) {
		return nil
	}
	host, _, _ := strings.Cut(node, ".")
	if len(host) <= maxUnshortenedLength || strings.HasPrefix(host, "ip-") {
		all = append(all, host)
	}
	if m := roleSuffixPattern.FindStringSubmatch(host); m != nil {
		all = append(all, m[1])
	}
	for i := len(host) - 1; i > 0; i-- {
		if host[i] == '-' {
			all = append(all, "node"+host[i:])
		}
	}
	return slices.DeleteFunc(append(all, host), func(short string) bool { return len(short) >= len(node) })
}

// In returns the nodes that a failure's cases and context mention. The context may be nil.
func In(cases []verdict.Case, context *verdict.Context) (nodes []string) {
	for _, c := range cases {
		nodes = append(nodes, c.Client.Node, c.Destination.Node)
		for _, t := range slices.Concat(c.Expected.Results, c.Observed.Results) {
			nodes = append(nodes, t.Node)
		}
	}
	for _, s := range cmp.Or(context, &verdict.Context{}).Services {
		for _, b := range s.Backends {
			nodes = append(nodes, b.Node)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// Apply returns a copy of record in which every string has the long node names replaced by their short names.
func Apply[T any](n Names, record T) T {
	if len(n) == 0 {
		return record
	}
	var pairs []string
	for _, long := range slices.Backward(slices.Sorted(maps.Keys(n))) { // reverse order replaces "worker2" before its prefix "worker"
		pairs = append(pairs, long, n[long])
	}
	var renamed T
	data, err := json.Marshal(record)
	if err != nil || json.Unmarshal([]byte(strings.NewReplacer(pairs...).Replace(string(data))), &renamed) != nil {
		return record
	}
	return renamed
}

// Key returns a legend that says which full name each short name stands for.
func (n Names) Key() (lines []string) {
	prefixes := map[string]bool{}
	prefix := ""
	for _, long := range slices.Sorted(maps.Keys(n)) {
		lines = append(lines, n[long]+" is "+long)
		prefix = strings.TrimSuffix(long, n[long])
		prefixes[prefix] = true
	}
	if len(n) > 1 && len(prefixes) == 1 {
		return []string{`node and pod names are shown without "` + prefix + `"`}
	}
	if len(lines) > 0 {
		lines[len(lines)-1] += " (in pod names too)"
	}
	return lines
}
