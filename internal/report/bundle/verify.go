package bundle

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// Verify returns the bundle's report (nil if it is unreadable) and a one-line finding for each problem. The verdict is not a finding: a
// non-conformant implementation can have a valid bundle. A catalogue that this binary does not know is a finding. The notes list what could
// not be confirmed.
func Verify(files Files, suite Suite) (r *report.Report, findings, notes []string) {
	addFinding := func(format string, args ...any) {
		findings = append(findings, plaintext.Line(fmt.Sprintf(format, args...)))
	}
	for _, finding := range truncateFindings(files.verifySums()) {
		addFinding("%s", finding)
	}
	for _, name := range []string{report.JSONFile, ImplementationFile, ManifestFile} {
		if _, exists := files[name]; !exists {
			addFinding("%s is missing", name)
		}
	}
	if data, exists := files[report.JSONFile]; exists {
		var err error
		if r, err = decodeStrictly(data); err != nil {
			addFinding("%s: %v", report.JSONFile, err)
		}
	}
	if r == nil {
		return nil, findings, nil
	}
	m, all := verifyManifest(files, r)
	all = append(all, verifySelection(r)...)
	all = append(all, verifyClaim(files, r, suite)...)
	results, notes := VerifyResults(r)
	all = slices.Concat(all, results, verifyDeviations(r))
	if !r.Interrupted && r.NotRun == 0 { // for an unfinished run, verifySelection has already added a finding
		all = append(all, Uncovered(r)...)
	}
	if m != nil && m.Program == suite.Program {
		all = append(all, verifyRendered(files, r)...)
	} else {
		all = append(all, verifyRenderedByOtherBuild(files, r)...)
		notes = append(notes, "another build rendered the HTML, Markdown, YAML and JUnit files, so only their verdicts were compared; `conformance report render` regenerates them")
	}
	for _, finding := range all {
		addFinding("%s", finding)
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

// verifyRendered compares the bundle's rendered files with what this binary renders from the report.
func verifyRendered(files Files, r *report.Report) (findings []string) {
	for _, format := range report.DefaultFormats() {
		data, exists := files[format.File]
		if !exists {
			continue // rendered files are optional, because they can be regenerated
		}
		rendered, err := format.Render(r)
		switch {
		case err != nil:
			findings = append(findings, fmt.Sprintf("%s cannot be rendered: %v", format.File, err))
		case !bytes.Equal(data, rendered):
			findings = append(findings, fmt.Sprintf("%s differs from what this binary renders from %s", format.File, report.JSONFile))
		}
	}
	return findings
}

// verifyManifest reads the manifest and compares it with the report. m is nil if the manifest is missing or unreadable.
func verifyManifest(files Files, r *report.Report) (m *Manifest, findings []string) {
	if _, exists := files[ManifestFile]; !exists {
		return nil, nil
	}
	addFinding := func(format string, args ...any) { findings = append(findings, fmt.Sprintf(format, args...)) }
	m, err := files.Manifest()
	switch {
	case err != nil:
		addFinding("%v", err)
		return nil, findings
	case m.Catalogue != r.Catalogue:
		addFinding("%s names a different catalogue from %s", ManifestFile, report.JSONFile)
	case m.Suite != r.SuiteVersion:
		addFinding("%s names a different suite version from %s", ManifestFile, report.JSONFile)
	case m.Reproduce == "":
		addFinding("%s has no reproduce command", ManifestFile)
	}
	return m, findings
}

// verifySelection reports what makes the run unfit for certification, such as skipped checks or changed timeouts.
func verifySelection(r *report.Report) (findings []string) {
	addFinding := func(format string, args ...any) { findings = append(findings, fmt.Sprintf(format, args...)) }
	s := r.Selection
	if s == nil {
		return []string{"the report has no selection field"}
	}
	switch {
	case s.MergedRuns > 0:
		addFinding("the report merges %d runs; certify again", s.MergedRuns)
	case s.Searches():
		addFinding("only the random histories of --explore ran")
	case s.Quick:
		addFinding("only the checks of --quick ran")
	case len(s.Suites) > 0:
		addFinding("only suites %v ran", s.Suites)
	case len(s.Focus) > 0:
		addFinding("only %v was tested (--focus)", s.Focus)
	case len(s.Skip) > 0:
		addFinding("%v was skipped (--skip)", s.Skip)
	case s.Shard != nil:
		addFinding("only shard %s was tested", s.Shard)
	case len(s.LeftOut) > 0:
		addFinding("checks of %v were skipped because they need a different --service-cidr", s.LeftOut)
	case s.Partial() || len(s.Unasked) > 0:
		addFinding("only part of the claim was tested")
	}
	if slices.ContainsFunc(r.Checks, func(c report.CheckVerdict) bool { return c.OutOfScope == report.MoreDepth }) {
		addFinding("the checks of --slow did not run")
	}
	if s.MaxWaitSeconds != 0 {
		addFinding("timeouts were changed (--max-wait)")
	}
	if s.Expectations != "published" {
		addFinding("the list of known deviations is not the published one: %s", s.Expectations)
	}
	if r.Interrupted || r.NotRun > 0 {
		advice := "certify again"
		if len(r.Parts) > 0 {
			advice = "repeat the certify command with --resume"
		}
		addFinding("%d checks did not finish; %s", r.CutOff(), advice)
	}
	for _, e := range r.Ended {
		addFinding("%s exited unexpectedly", e.Program)
	}
	if len(r.Candidate.Faults) > 0 {
		addFinding("faults were enabled: %v", r.Candidate.Faults)
	}
	return findings
}

// verifyDeviations reports the known deviations that a plain run accepts but a certificate does not.
func verifyDeviations(r *report.Report) (findings []string) {
	for i := range r.Checks {
		if c := &r.Checks[i]; !r.Migrated() && slices.ContainsFunc(c.Deviations(), func(x *report.Expectation) bool { return !x.Universal }) {
			findings = append(findings, fmt.Sprintf("check %q has a known deviation, but Kubernetes does not fail it in its default configuration", c.DisplayName()))
		}
	}
	return truncateFindings(findings)
}

// Uncovered returns a message for each claimed profile that cannot be certified. That happens if one of its in-scope MUST requirements was
// not tested, or if the profile is explicitly claimed and its essential requirements were not tested.
func Uncovered(r *report.Report) (lines []string) {
	untested := r.UntestedClaims()
	for _, p := range r.Profiles {
		reportedByPart := slices.ContainsFunc(r.Profiles, func(part report.ProfileVerdict) bool {
			return slices.Contains(p.Profile.Parts(), part.Profile) && part.MustsOwed() > 0
		})
		if n := p.MustsOwed(); n > 0 && !reportedByPart {
			lines = append(lines, fmt.Sprintf("profile %s is claimed, but %d of its MUST requirements were not tested%s", p.Profile, n, describeUntestedMust(r, p.Profile)))
			untested = slices.DeleteFunc(untested, func(name spec.Profile) bool { return name == p.Profile })
		}
	}
	for _, name := range untested {
		lines = append(lines, fmt.Sprintf("profile %s is claimed, but it cannot be tested on this implementation", name))
	}
	return lines
}

// describeUntestedMust returns a message suffix that names an untested MUST requirement of the profile, why it is untested, and what it needs.
func describeUntestedMust(r *report.Report, profile spec.Profile) string {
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

func verifyClaim(files Files, r *report.Report, suite Suite) (findings []string) {
	data, exists := files[ImplementationFile]
	if !exists {
		return nil
	}
	claim, err := suite.ReadClaim(data)
	if err != nil {
		return []string{err.Error()}
	}
	addFinding := func(format string, args ...any) { findings = append(findings, fmt.Sprintf(format, args...)) }
	if r.Submitter == nil || !reflect.DeepEqual(*r.Submitter, claim.Submitter) {
		addFinding("the organization, project, version, variant, notes, URL or contact differs between the report and %s", ImplementationFile)
	}
	if r.Selection != nil {
		if !slices.Equal(r.Selection.Features, claim.Features) {
			addFinding("the report covers the features %v, but %s claims %v", r.Selection.Features, ImplementationFile, claim.Features)
		}
		if !slices.Equal(r.Selection.ClaimedSuites, claim.Suites) {
			addFinding("the report covers the suites %v, but %s claims %v", r.Selection.ClaimedSuites, ImplementationFile, claim.Suites)
		}
		var profiles []string
		for _, p := range r.Selection.Profiles {
			profiles = append(profiles, string(p))
		}
		if !slices.Equal(profiles, claim.Profiles) {
			addFinding("the report covers the profiles %v, but %s claims %v", profiles, ImplementationFile, claim.Profiles)
		}
	}
	c, labeled := &r.Candidate, r.Candidate
	if labeled.Label(claim.ControlPlane, claim.DataPlane) != nil || !reflect.DeepEqual(*c, labeled) {
		addFinding("the control plane or data plane differs between the report and %s", ImplementationFile)
	}
	if claim.LoadBalancer.Class != c.LoadBalancer.Class || !maps.Equal(claim.LoadBalancer.Annotations, c.LoadBalancer.Annotations) ||
		!maps.Equal(claim.LoadBalancer.SingleAddressPool, c.LoadBalancer.SingleAddressPool) {
		addFinding("the load balancer settings differ between the report and %s", ImplementationFile)
	}
	declared := map[string]string{}
	for name, value := range r.Candidate.Declarations {
		declared[string(name)] = value
	}
	if claim.Declarations != nil && !maps.Equal(declared, claim.Declarations) {
		addFinding("the declarations differ between the report and %s", ImplementationFile)
	}
	return findings
}
