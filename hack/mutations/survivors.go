//go:build linux

package main

import (
	_ "embed" // for survivors.yaml
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/internal/selfcheck/mutation"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

const survivorsName = "hack/mutations/survivors.yaml"

//go:embed survivors.yaml
var survivorsFile []byte

// survivors is what earlier measurements have shown.
type survivors struct {
	// baseline is how many mutations of each kind the suite catches. A kind without one cannot fail the command.
	baseline map[mutation.Kind]int
	// gaps holds the mutations that the suite is known to miss.
	gaps map[*mutation.Mutation]bool
}

func parseSurvivors(content []byte) (survivors, error) {
	var file struct {
		Baseline map[string]int `json:"baseline"`
		Gaps     []struct {
			Mutations []string `json:"mutations"`
			Reason    string   `json:"reason"`
		} `json:"gaps"`
	}
	known := survivors{baseline: map[mutation.Kind]int{}, gaps: map[*mutation.Mutation]bool{}}
	if err := yamlfile.Unmarshal(survivorsName, content, &file); err != nil {
		return known, err
	}
	for kind, caught := range file.Baseline {
		if !slices.Contains(mutation.Kinds(), mutation.Kind(kind)) {
			return known, fmt.Errorf("%s: the baseline has the unknown kind %q; the kinds are %q", survivorsName, kind, mutation.Kinds())
		}
		known.baseline[mutation.Kind(kind)] = caught
	}
	for i, gap := range file.Gaps {
		if len(gap.Mutations) == 0 || gap.Reason == "" {
			return known, fmt.Errorf("%s: gap %d needs mutations and a reason", survivorsName, i+1)
		}
		matched, _, err := partition(mutation.All(), gap.Mutations, mutationNames)
		if err != nil {
			return known, fmt.Errorf("%s: gap %d: %w; --list prints the names", survivorsName, i+1, err)
		}
		for _, m := range matched {
			known.gaps[m] = true
		}
	}
	return known, nil
}
