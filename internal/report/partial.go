package report

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
)

// runHeader is the first line of the file of partial results, which a run writes as it goes. It describes the run.
type runHeader struct {
	SchemaVersion   int                   `json:"schemaVersion"`
	SuiteVersion    string                `json:"suiteVersion"`
	Candidate       candidate.Description `json:"candidate"`
	Started         time.Time             `json:"started"`
	Seed            int64                 `json:"seed"`
	Planned         int                   `json:"planned"`
	Selection       *Selection            `json:"selection,omitempty"`
	Submitter       *Submitter            `json:"submitter,omitempty"`
	Expectations    Expectations          `json:"expectations"`
	Parts           []Invocation          `json:"parts,omitempty"`
	Ended           []EndedProgram        `json:"endedPrograms,omitempty"`
	RequireComplete bool                  `json:"requireComplete,omitempty"`
}

// Begin saves the description of the run, so that a report can be built from its results even if the run is killed.
func (f *Folder) Begin(run *Run) error {
	return f.keep(runHeader{SchemaVersion, run.SuiteVersion, run.Candidate, run.Started, run.Seed, run.Planned, run.Selection, run.Submitter, run.Expectations, run.Parts, run.Ended, run.RequireComplete})
}

// openPartial builds a report from the saved results of a run that ended without one. It ignores a truncated last line.
func openPartial(path string) (*Report, error) {
	data, err := readBounded(path)
	if err != nil {
		return nil, err
	}
	lines := bytes.Split(data, []byte("\n"))
	var header runHeader
	if err := json.Unmarshal(lines[0], &header); err != nil || header.SchemaVersion == 0 {
		return nil, fmt.Errorf("read report: %s has no run header: the run stopped before its first check", path)
	}
	if header.SchemaVersion > SchemaVersion {
		return nil, fmt.Errorf("%s: the results have schema version %d, but this binary reads %d: use conformance %s", path, header.SchemaVersion, SchemaVersion, visible(header.SuiteVersion))
	}
	run := Run{
		SuiteVersion: header.SuiteVersion, Candidate: header.Candidate, Started: header.Started, Seed: header.Seed, Planned: header.Planned, Interrupted: true,
		Expectations: header.Expectations, Selection: header.Selection, Submitter: header.Submitter, Parts: header.Parts, Ended: header.Ended, RequireComplete: header.RequireComplete,
	}
	if info, err := os.Stat(path); err == nil { // the run lasted at least until it saved its last result
		run.Duration = max(0, info.ModTime().Sub(header.Started))
	}
	var results []result.Result
	for i, line := range lines[1:] {
		var r result.Result
		if err := json.Unmarshal(line, &r); err != nil {
			if i >= len(lines)-2 {
				break
			}
			return nil, fmt.Errorf("%s:%d: %w", path, i+2, err)
		}
		results = append(slices.DeleteFunc(results, func(interim result.Result) bool { return interim.Search != nil && interim.Check == r.Check }), r)
	}
	r := Build(run, results)
	if parts := openClusterParts(filepath.Dir(path), header.Started); len(parts) > 0 {
		// Prefer a cluster with a data plane, which has the proxy's known deviations.
		first := parts[max(0, slices.IndexFunc(parts, func(p Part) bool { return p.Report.Candidate.Has(spec.DataPlane) }))].Report
		run.Expectations = Expectations{Deviations: first.Expectations, FailOnUnexpectedPass: first.FailOnUnexpectedPass}
		r = Merge(run, parts)
	}
	if problems := r.Problems(); len(problems) > 0 {
		return nil, fmt.Errorf("%s: %w", path, problems[0])
	}
	return r, nil
}

// openClusterParts returns the results that a run keeps in a subdirectory for each of its clusters. It ignores those of earlier runs, and
// clusters without readable results, such as one that was killed before its first check.
func openClusterParts(dir string, started time.Time) (parts []Part) {
	names, _ := fs.Glob(os.DirFS(dir), clusterNamePattern) // the pattern is valid
	for _, name := range names {
		if r, err := Open(filepath.Join(dir, name)); err == nil && r.Selection != nil && r.Selection.OfOneCluster && !r.Started.Before(started.Truncate(time.Second)) {
			parts = append(parts, Part{ServiceCIDR: strings.Join(r.Selection.ServiceCIDRs, ","), Report: r})
		}
	}
	return parts
}
