package report

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/publications"
	"github.com/service-conformance/conformance/internal/environment"
)

// ShardReport is the report of one shard, and where it was read from.
type ShardReport struct {
	Path string
	*Report
}

// MergeShards combines the reports of all shards, in any order, into the report that an unsharded run would have. It rejects
// shards that are from different runs, incomplete, missing or duplicated, with a one-line error that names them. The merged
// run lasts from the start of the first shard to the end of the last.
func MergeShards(shards []ShardReport) (*Report, error) {
	shards = slices.Clone(shards)
	for i, s := range shards {
		if err := s.validate(); err != nil {
			return nil, err
		}
		for _, earlier := range shards[:i] {
			if err := s.checkSameRun(earlier); err != nil {
				return nil, err
			}
		}
	}
	slices.SortStableFunc(shards, func(a, b ShardReport) int { return cmp.Compare(a.Selection.Shard.Index, b.Selection.Shard.Index) })
	if err := checkShardsComplete(shards); err != nil {
		return nil, err
	}
	first := shards[0].Report // prefer a shard with a data plane, which has the proxy's known deviations
	if i := slices.IndexFunc(shards, func(s ShardReport) bool { return s.Candidate.Has(spec.DataPlane) }); i >= 0 {
		first = shards[i].Report
	}
	selection := *first.Selection
	selection.Shard, selection.Arguments = nil, withoutShardFlags(selection.Arguments)
	run := Run{
		SuiteVersion: first.SuiteVersion, Candidate: first.Candidate, Started: first.Started, Seed: first.Seed, Selection: &selection, Submitter: first.Submitter,
		Expectations: Expectations{Deviations: first.Expectations, FailOnUnexpectedPass: first.FailOnUnexpectedPass},
	}
	var end time.Time
	var clusters []string
	parts := make([]Part, len(shards))
	for i, s := range shards {
		if s.Started.Before(run.Started) {
			run.Started = s.Started
		}
		if e := s.Started.Add(time.Duration(s.Seconds * float64(time.Second))); e.After(end) {
			end = e
		}
		run.RequireComplete = run.RequireComplete || s.RequireComplete
		for _, p := range s.Parts[:min(1, len(s.Parts))] {
			clusters = append(clusters, p.Cluster)
		}
		part := *s.Report
		part.Ended = slices.Clone(part.Ended)
		for k := range part.Ended {
			part.Ended[k].Log = s.logPath(part.Ended[k].Log)
		}
		parts[i].Report = &part
	}
	run.Duration = end.Sub(run.Started)
	merged := Merge(run, parts)
	merged.ShardClusters = clusters
	return merged, nil
}

// LogsFolder is the subdirectory of a report directory that holds the logs of the tested programs.
const LogsFolder = "logs"

// LogsOf returns the slash-separated path of a shard's logs in the directory of the merged report.
func LogsOf(s environment.Shard) string {
	return path.Join(LogsFolder, fmt.Sprintf("shard-%d", s.Index))
}

// logPath converts the path of a shard's log to its path in the directory of the merged report.
func (s ShardReport) logPath(log string) string {
	inside, of := strings.CutPrefix(log, LogsFolder+"/")
	if !of {
		return log
	}
	return path.Join(LogsOf(s.Selection.Shard.Shard), inside)
}

// validate returns an error if the report cannot be merged as a shard.
func (s ShardReport) validate() error {
	switch {
	case !s.Selection.ofShard():
		return fmt.Errorf("%s is the report of a whole run: it can be merged only with other whole runs", s.Path)
	case s.Selection.Shard.Index < 1 || s.Selection.Shard.Index > s.Selection.Shard.Of:
		return fmt.Errorf("%s has the invalid shard number %s", s.Path, s.Selection.Shard)
	case s.Catalogue != publications.Digest() || s.Migrated():
		return fmt.Errorf("%s uses a different catalogue from this binary: merge it with conformance %s", s.Path, visible(s.SuiteVersion))
	case s.Interrupted || s.NotRun > 0:
		return fmt.Errorf("%s is incomplete, %s did not finish: run shard %s again", s.Path, counted(s.CutOff(), "check"), s.Selection.Shard)
	case s.Candidate.Implementation == "":
		return fmt.Errorf("%s tested nothing because it had no cluster: run shard %s again", s.Path, s.Selection.Shard)
	}
	return nil
}

func (s ShardReport) checkSameRun(o ShardReport) error {
	a, b := o.Selection.Shard, s.Selection.Shard
	if a.Of != b.Of || a.Checks != b.Checks {
		return fmt.Errorf("%s and %s are from different runs: shard %s of %d checks, and shard %s of %d checks", o.Path, s.Path, a, a.Checks, b, b.Checks)
	}
	if a.Plan != b.Plan {
		return fmt.Errorf("%s and %s are from different runs: they divided the clusters and checks differently; give every shard the same binary and flags", o.Path, s.Path)
	}
	if err := o.Selection.checkSameExpectations(s.Selection); err != nil {
		return fmt.Errorf("%s and %s are from different runs: %w", o.Path, s.Path, err)
	}
	first, second := o.sharedFields(), s.sharedFields()
	if a.Plan != "" { // the shards had different clusters, some perhaps without a proxy, so compare fewer fields
		differs := func(name string, _ json.RawMessage) bool {
			switch name {
			case "candidate.implementation", "candidate.version", "candidate.tier":
				return false
			case "candidate.dataPlane", "candidate.proxyMode", "candidate.declarations", "expectations":
				return s.Candidate.Has(spec.DataPlane) != o.Candidate.Has(spec.DataPlane)
			}
			return strings.HasPrefix(name, "candidate.")
		}
		maps.DeleteFunc(first, differs)
		maps.DeleteFunc(second, differs)
	}
	if what, x, y := firstDifference(first, second); what != "" {
		return fmt.Errorf("%s and %s are from different runs: %s is %s in the first and %s in the second", o.Path, s.Path, what, x, y)
	}
	return nil
}

// sharedFields returns the fields that all shards of a run must share, as JSON. It omits those that vary by machine and affect no verdict.
func (s ShardReport) sharedFields() map[string]json.RawMessage {
	c := s.Candidate
	c.Nobody, c.Surroundings, c.BackendPorts = nil, nil, spec.PortRange{}
	if c.Admission != nil { // blank the rejection messages, because they may name objects that differ between shards
		admission := *c.Admission
		admission.Refused, admission.Restrictions = maps.Clone(admission.Refused), maps.Clone(admission.Restrictions)
		for r := range admission.Restrictions {
			admission.Restrictions[r] = ""
		}
		for feature := range admission.Refused {
			admission.Refused[feature] = ""
		}
		c.Admission = &admission
	}
	selection := *s.Selection
	selection.Shard, selection.Arguments, selection.RerunFlags, selection.JUnitProperties = nil, nil, nil, nil
	selection.Expectations, selection.ExpectationsDigest = "", "" // compared separately, by checkSameExpectations
	all := map[string]json.RawMessage{}
	add := func(prefix string, of any) {
		fields := map[string]json.RawMessage{}
		_ = json.Unmarshal(asJSON(of), &fields)
		for name, value := range fields {
			all[prefix+name] = value
		}
	}
	add("candidate.", c)
	add("selection.", selection)
	add("", map[string]any{"suiteVersion": s.SuiteVersion, "seed": s.Seed, "submitter": s.Submitter, "expectations": withoutLines(s.Expectations), "failOnUnexpectedPass": s.FailOnUnexpectedPass})
	return all
}

// firstDifference returns the first name whose values differ in the two maps, and both values. It returns empty strings if there is none.
func firstDifference(a, b map[string]json.RawMessage) (name, x, y string) {
	for _, name := range union(slices.Collect(maps.Keys(a)), slices.Collect(maps.Keys(b))) {
		if x, y := a[name], b[name]; !bytes.Equal(x, y) {
			return name, diffExcerpt(x, y), diffExcerpt(y, x)
		}
	}
	return "", "", ""
}

// diffExcerpt formats a value for a message that compares it with another value. A long value is cut to the part where the two start to differ.
func diffExcerpt(value, other json.RawMessage) string {
	const short, before = 60, 20
	text, lead, trail := string(value), "", ""
	if text == "" || text == "null" {
		return "nothing"
	}
	if len(text) > short {
		at := 0
		for at < min(len(value), len(other)) && value[at] == other[at] {
			at++
		}
		if at > before {
			lead, text = "…", text[at-before:]
		}
		if len(text) > short {
			trail, text = "…", text[:short]
		}
	}
	return visible(lead + strings.ToValidUTF8(text, "") + trail)
}

// checkShardsComplete returns an error if one of the sorted shards is duplicated or missing, or if two shards have the same check.
func checkShardsComplete(shards []ShardReport) error {
	for i, s := range shards {
		if i > 0 && shards[i-1].Selection.Shard.Index == s.Selection.Shard.Index {
			return fmt.Errorf("%s and %s are both shard %s", shards[i-1].Path, s.Path, s.Selection.Shard)
		}
	}
	if of := shards[0].Selection.Shard.Of; len(shards) < of {
		missing := environment.Shard{Index: len(shards) + 1, Of: of}
		for i, s := range shards {
			if s.Selection.Shard.Index != i+1 {
				missing.Index = i + 1
				break
			}
		}
		return fmt.Errorf("shard %s is missing: found %d of %d", missing, len(shards), of)
	}
	by := map[string]string{}
	for _, s := range shards {
		for _, c := range s.Checks {
			if before, twice := by[c.Check]; twice && before != s.Path && s.Selection.Shard.Plan == "" {
				return fmt.Errorf("%s and %s are from different runs: both have check %q, so different binaries split the checks", before, s.Path, visible(c.Check))
			}
			by[c.Check] = s.Path
		}
	}
	return nil
}

func withoutShardFlags(arguments []string) (rest []string) {
	for i := 0; i < len(arguments); i++ {
		name, _, joined := strings.Cut(arguments[i], "=")
		switch name {
		case "--shard", "--report-dir":
			if !joined {
				i++
			}
		default:
			rest = append(rest, arguments[i])
		}
	}
	return rest
}
