package quick

import (
	"math"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/runner"
	"github.com/service-conformance/conformance/framework/spec"
)

// Measure reads the report of a run on kind. It returns the checks that can catch a fault on a cluster with the given
// Service CIDR, without their faults. A check that the report does
// not know gets the time of its class, unless its requirement has results and none of them is a pass. The checks are
// those of the suites that the program imports.
func Measure(kind *report.Report, serviceCIDR string) (options []Option) {
	results := map[string][]report.CheckVerdict{}
	passed := map[spec.ID]bool{} // of each requirement that has results, whether any check passed
	for _, c := range kind.Checks {
		if strings.Contains(c.Reason, "is not claimed") && !strings.HasPrefix(c.Reason, "profile ") {
			continue // an unclaimed feature is a choice of that run, not a limit of kind
		}
		results[c.Check] = append(results[c.Check], c)
		for _, id := range c.Requirements {
			passed[id] = passed[id] || c.Verdict == check.Conformant
		}
	}
	onOwnRange := (&runner.Selection{ServiceCIDRs: []string{serviceCIDR}, Sharing: []check.Sharing{check.OwnRange}}).Plan()
	all := (&runner.Selection{ServiceCIDRs: []string{serviceCIDR}}).Plan()

	typical := typicalSeconds(all, results)
	for i, d := range all {
		own := onOwnRange[i].Runs > 0
		seconds, usable := secondsOn(serviceCIDR, results[d.Name])
		if len(results[d.Name]) == 0 {
			seconds, usable = typical[d.Alike()]
			if ok, known := passed[d.Requirements[0]]; known && !ok {
				continue
			}
		}
		if !usable || !d.Runnable(&kind.Candidate) {
			continue
		}
		if !own && !strings.Contains(d.Alike(), "alone=true") { // those run while no other check does
			seconds /= overlap
		}
		options = append(options, Option{Name: d.Name, Requirements: d.Requirements, Seconds: seconds * float64(d.Runs)})
	}
	return options
}

// secondsOn is the mean time of a check, on the Service CIDR if it ran there. It reports whether the check passed: a
// known deviation fails with or without a fault.
func secondsOn(serviceCIDR string, results []report.CheckVerdict) (seconds float64, passed bool) {
	if i := slices.IndexFunc(results, func(c report.CheckVerdict) bool { return c.ServiceCIDR == serviceCIDR }); i >= 0 {
		results = results[i : i+1]
	}
	var times []float64
	for _, c := range results {
		if c.Verdict == check.Conformant {
			times = append(times, c.Seconds)
		}
	}
	return mean(times), len(times) > 0
}

func typicalSeconds(all []check.Declaration, results map[string][]report.CheckVerdict) map[string]float64 {
	times := map[string][]float64{}
	for _, d := range all {
		for _, c := range results[d.Name] {
			if c.Verdict == check.Conformant || c.Verdict == check.NonConformant {
				times[d.Alike()] = append(times[d.Alike()], c.Seconds)
			}
		}
	}
	typical := map[string]float64{}
	for class, seconds := range times {
		typical[class] = math.Round(10*mean(seconds)) / 10
	}
	return typical
}

func mean(values []float64) (m float64) {
	for _, v := range values {
		m += v / float64(len(values))
	}
	return m
}
