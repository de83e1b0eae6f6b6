package bundle

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// Verify finds everything that is wrong with a bundle, one line for each finding. It returns the report as far as it could be read, else nil. The verdict of the
// report is no finding: an implementation that is not conformant can have a sound bundle. A catalogue that this binary does not know is a finding. Notes
// say what could not be confirmed.
func Verify(files Files, suite Suite) (r *report.Report, findings, notes []string) {
	find := func(format string, args ...any) {
		findings = append(findings, plaintext.Line(fmt.Sprintf(format, args...)))
	}
	for _, finding := range limited(files.verifySums()) {
		find("%s", finding)
	}
	for _, name := range []string{report.JSONFile, ImplementationFile, ManifestFile} {
		if _, there := files[name]; !there {
			find("%s is missing", name)
		}
	}
	if data, there := files[report.JSONFile]; there {
		var err error
		if r, err = decodeStrictly(data); err != nil {
			find("%s: %v", report.JSONFile, err)
		}
	}
	if r == nil {
		return nil, findings, nil
	}
	m, all := ofManifest(files, r)
	all = append(all, ofSelection(r)...)
	all = append(all, ofClaim(files, r, suite)...)
	results, notes := VerifyResults(r, suite)
	all = slices.Concat(all, results, ofExcuses(r))
	if !r.Interrupted && r.NotRun == 0 { // otherwise ofSelection has given the cause
		all = append(all, Uncovered(r)...)
	}
	if m != nil && m.Program == suite.Program {
		all = append(all, ofFaces(files, r)...)
	} else {
		all = append(all, ofForeignFaces(files, r)...)
		notes = append(notes, "another build rendered the HTML, Markdown, YAML and JUnit files, so only their verdicts were compared; `conformance report render` regenerates them")
	}
	for _, finding := range all {
		find("%s", finding)
	}
	return r, findings, notes
}

// decodeStrictly reads report.json, and refuses fields that the schema does not have.
func decodeStrictly(data []byte) (*report.Report, error) {
	r, err := report.Decode(data)
	if err != nil {
		return nil, err
	}
	strict := json.NewDecoder(bytes.NewReader(data))
	strict.DisallowUnknownFields()
	var again report.Report
	if err := strict.Decode(&again); err != nil {
		return nil, err
	}
	if strict.More() {
		return nil, fmt.Errorf("unexpected data after the report")
	}
	return r, nil
}

// ofFaces compares the faces with what this program renders.
func ofFaces(files Files, r *report.Report) (findings []string) {
	for _, face := range report.Faces {
		data, there := files[face.File]
		if !there {
			continue // they can be rendered at any time
		}
		rendered, err := face.Render(r)
		switch {
		case err != nil:
			findings = append(findings, fmt.Sprintf("%s cannot be rendered: %v", face.File, err))
		case !bytes.Equal(data, rendered):
			findings = append(findings, fmt.Sprintf("%s differs from what this binary renders from %s", face.File, report.JSONFile))
		}
	}
	return findings
}

// ofManifest reads the manifest, which is nil if it is missing or cannot be read.
func ofManifest(files Files, r *report.Report) (m *Manifest, findings []string) {
	if _, there := files[ManifestFile]; !there {
		return nil, nil
	}
	find := func(format string, args ...any) { findings = append(findings, fmt.Sprintf(format, args...)) }
	m, err := files.Manifest()
	switch {
	case err != nil:
		find("%v", err)
		return nil, findings
	case m.Catalogue != r.Catalogue:
		find("%s names a different catalogue from %s", ManifestFile, report.JSONFile)
	case m.Suite != r.SuiteVersion:
		find("%s names a different suite version from %s", ManifestFile, report.JSONFile)
	case m.Reproduce == "":
		find("%s has no reproduce command", ManifestFile)
	}
	return m, findings
}

// ofSelection finds what a certification may not leave out.
func ofSelection(r *report.Report) (findings []string) {
	find := func(format string, args ...any) { findings = append(findings, fmt.Sprintf(format, args...)) }
	s := r.Selection
	if s == nil {
		return []string{"the report has no selection field"}
	}
	switch {
	case s.MergedRuns > 0:
		find("the report merges %d runs; certify again", s.MergedRuns)
	case s.ExploreSeconds > 0:
		find("only the random histories of --explore ran")
	case s.Quick:
		find("only the checks of --quick ran")
	case len(s.Suites) > 0:
		find("only suites %v ran", s.Suites)
	case len(s.Focus) > 0:
		find("only %v was tested (--focus)", s.Focus)
	case len(s.Skip) > 0:
		find("%v was skipped (--skip)", s.Skip)
	case s.Shard != nil:
		find("only shard %s was tested", s.Shard)
	case len(s.LeftOut) > 0:
		find("checks of %v were skipped because they need a different --service-cidr", s.LeftOut)
	case s.Partial() || len(s.Unasked) > 0:
		find("only part of the claim was tested")
	}
	if slices.ContainsFunc(r.Checks, func(c report.CheckVerdict) bool { return c.OutOfScope == report.MoreDepth }) {
		find("the checks of --slow did not run")
	}
	if s.MaxWaitSeconds != 0 {
		find("timeouts were changed (--max-wait)")
	}
	if s.Expectations != "published" {
		find("the list of known deviations is not the published one: %s", s.Expectations)
	}
	if r.Interrupted || r.NotRun > 0 {
		advice := "certify again"
		if len(r.Parts) > 0 {
			advice = "repeat the certify command with --resume"
		}
		find("%d checks did not finish; %s", r.CutOff(), advice)
	}
	for _, e := range r.Ended {
		find("%s exited unexpectedly", e.Program)
	}
	if len(r.Candidate.Faults) > 0 {
		find("faults were enabled: %v", r.Candidate.Faults)
	}
	return findings
}

// ofExcuses finds known deviations that a run accepts and a certificate does not.
func ofExcuses(r *report.Report) (findings []string) {
	for i := range r.Checks {
		if c := &r.Checks[i]; r.Revision >= 2 && slices.ContainsFunc(c.Deviations(), func(x *report.Expectation) bool { return !x.Universal }) {
			findings = append(findings, fmt.Sprintf("check %q has a known deviation, but Kubernetes does not fail it in its default configuration", c.DisplayName()))
		}
	}
	return limited(findings)
}

// Uncovered has a line for each claimed profile that is not certified, because a MUST that is in scope was not tested, or
// because the profile is claimed by name and nothing essential of it was.
func Uncovered(r *report.Report) (lines []string) {
	untested := r.UntestedClaims()
	for _, p := range r.Profiles {
		told := slices.ContainsFunc(r.Profiles, func(part report.ProfileVerdict) bool {
			return slices.Contains(p.Profile.Parts(), part.Profile) && part.MustsOwed() > 0
		})
		if n := p.MustsOwed(); n > 0 && !told {
			lines = append(lines, fmt.Sprintf("profile %s is claimed, but %d of its MUST requirements were not tested%s", p.Profile, n, firstUnjudged(r, p.Profile)))
			untested = slices.DeleteFunc(untested, func(name spec.Profile) bool { return name == p.Profile })
		}
	}
	for _, name := range untested {
		lines = append(lines, fmt.Sprintf("profile %s is claimed, but it cannot be tested on this implementation", name))
	}
	return lines
}

// firstUnjudged names a MUST of the profile that was not judged, with the reason and with what would decide it.
func firstUnjudged(r *report.Report, profile spec.Profile) string {
	for _, u := range r.NotJudged() {
		q := spec.Default().Get(u.ID)
		if !profile.Covers(q) || q.Level != spec.Must || u.OutOfScope {
			continue
		}
		text := fmt.Sprintf(", such as %s: %s", u.ID, cmp.Or(u.Why, "no check ran"))
		if u.By != "" {
			text += " (needs " + u.By + ")"
		}
		return text
	}
	return ""
}

// ofClaim compares the report with the implementation file.
func ofClaim(files Files, r *report.Report, suite Suite) (findings []string) {
	data, there := files[ImplementationFile]
	if !there {
		return nil
	}
	claim, err := suite.ReadClaim(data)
	if err != nil {
		return []string{err.Error()}
	}
	find := func(format string, args ...any) { findings = append(findings, fmt.Sprintf(format, args...)) }
	if r.Submitter == nil || !reflect.DeepEqual(*r.Submitter, claim.Submitter) {
		find("the organization, project, version, variant, URL or contact differs between the report and %s", ImplementationFile)
	}
	if r.Selection != nil {
		if !slices.Equal(r.Selection.Features, claim.Features) {
			find("the report covers the features %v, but %s claims %v", r.Selection.Features, ImplementationFile, claim.Features)
		}
		if !slices.Equal(r.Selection.ClaimedSuites, claim.Suites) {
			find("the report covers the suites %v, but %s claims %v", r.Selection.ClaimedSuites, ImplementationFile, claim.Suites)
		}
		var profiles []string
		for _, p := range r.Selection.Profiles {
			profiles = append(profiles, string(p))
		}
		if !slices.Equal(profiles, claim.Profiles) {
			find("the report covers the profiles %v, but %s claims %v", profiles, ImplementationFile, claim.Profiles)
		}
	}
	c := &r.Candidate
	if p := claim.ControlPlane; p.Name != "" && (p.Name != c.Implementation || p.Version != "" && p.Version != c.Version) || claim.DataPlane.Name != "" && claim.DataPlane != c.DataPlane {
		find("the control plane or data plane differs between the report and %s", ImplementationFile)
	}
	if claim.LoadBalancer.Class != c.LoadBalancer.Class || !maps.Equal(claim.LoadBalancer.Annotations, c.LoadBalancer.Annotations) ||
		!maps.Equal(claim.LoadBalancer.SingleAddressPool, c.LoadBalancer.SingleAddressPool) {
		find("the load balancer settings differ between the report and %s", ImplementationFile)
	}
	declared := map[string]string{}
	for name, value := range r.Candidate.Declarations {
		declared[string(name)] = value
	}
	if claim.Declarations != nil && !maps.Equal(declared, claim.Declarations) {
		find("the declarations differ between the report and %s", ImplementationFile)
	}
	return findings
}
