package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/run/quick"
	"github.com/service-conformance/conformance/internal/run/runner"
)

// splitCheckPatterns splits comma-separated patterns, but keeps a check name or title that contains commas in one piece.
func splitCheckPatterns(given []string) (patterns []string) {
	for _, g := range given {
		g = checkid.Resolve(g)
		if strings.Contains(g, ": ") || isTitleWithCommas(g) {
			patterns = append(patterns, g)
			continue
		}
		for p := range strings.SplitSeq(g, ",") {
			p = strings.TrimSpace(p)
			if p != "" {
				patterns = append(patterns, checkid.Resolve(p))
			}
		}
	}
	return patterns
}

// isTitleWithCommas reports whether the commas in pattern belong to a check title: the whole pattern matches a check, but some part matches none.
func isTitleWithCommas(pattern string) bool {
	matchesNothing := func(p string) bool {
		p = checkid.Resolve(strings.TrimSpace(p))
		return p != "" && (&runner.Selection{Focus: []string{p}}).Validate(harness.All()) != nil
	}
	return strings.Contains(pattern, ", ") && !matchesNothing(pattern) && slices.ContainsFunc(strings.Split(pattern, ","), matchesNothing)
}

func (f *runFlags) selectChecks(c *pipeline.Config) error {
	isExclusion := func(name string) bool { return strings.HasPrefix(name, "-") }
	c.Features = slices.DeleteFunc(slices.Clone(f.Features), isExclusion)
	if f.implementationFile != "" {
		file, err := readImplementation(f.implementationFile)
		if err != nil {
			return err
		}
		if reflect.ValueOf(*file).IsZero() && f.cluster.parentOutputKind == "" {
			fmt.Fprintf(os.Stderr, "warning: %s is empty, so it claims every feature and declares nothing; see fixtures/implementation.example.yaml\n", f.implementationFile)
		}
		if len(c.Features) == 0 {
			c.Features = file.Features
		}
		c.Profiles, c.ClaimedSuites, c.Submitter, c.Declare = file.Profiles, file.Suites, file.Submitter, file.declare
	}
	if len(f.profiles) > 0 {
		c.Profiles = nil
		for _, name := range f.profiles {
			c.Profiles = append(c.Profiles, spec.Profile(name))
		}
	}
	if len(c.Features) == 0 {
		c.Features = f.reference.claimedFeatures()
	}
	for _, name := range f.Features {
		if isExclusion(name) {
			var err error
			if c.Features, err = withoutFeature(c.Features, name[1:]); err != nil {
				return fmt.Errorf("--feature=%s: %w", name, err)
			}
		}
	}
	if f.cluster.checksRunElsewhereFile != "" {
		text, err := os.ReadFile(f.cluster.checksRunElsewhereFile)
		if err = cmp.Or(err, json.Unmarshal(text, &c.Done)); err != nil {
			return fmt.Errorf("--others: %w", err)
		}
	}
	for _, s := range f.cluster.checkClassesToRun {
		c.Sharing = append(c.Sharing, harness.Sharing(s))
	}
	if f.Tier == tierReference && len(f.reference.faults) == 0 && !f.Searches() && !f.flagSet.Changed("slow") {
		c.Slow = true // slow checks take only seconds on the reference
	}
	c.OtherRanges = f.Tier == tierKind || f.cluster.kindName != "" // on kind, a check can start its own API server with any Service CIDR
	c.Smoke = f.smoke
	if f.quick || f.smoke {
		c.Quick, c.FullRun = quickOrSmokeChecks(f.smoke), f.fullRunCommand
	}
	c.Focus, c.Skip = splitCheckPatterns(c.Focus), splitCheckPatterns(c.Skip)
	return nil
}

func quickOrSmokeChecks(smoke bool) []string {
	if smoke {
		return quick.SmokeChecks()
	}
	return quick.Checks()
}

// withoutFeature returns the claimed features without the named feature and those that depend on it. An empty list claims all features.
func withoutFeature(claimed []string, name string) ([]string, error) {
	all, rest := spec.Default().FeaturesWithout(), spec.Default().FeaturesWithout(name)
	if !slices.Contains(all, name) {
		return nil, fmt.Errorf("unknown feature %q; valid features: %s", name, strings.Join(all, ", "))
	}
	if len(claimed) > 0 { // keep unknown names in the claim, so that they are reported later
		rest = slices.DeleteFunc(slices.Clone(claimed), func(f string) bool { return slices.Contains(all, f) && !slices.Contains(rest, f) })
	}
	if len(rest) == 0 {
		return nil, errors.New("no feature is left to test")
	}
	return rest, nil
}
