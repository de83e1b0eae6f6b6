package report

import (
	"bytes"
	"encoding/xml"
	"path"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
)

func requirementCases(t *testing.T, r *Report) (all []junitCase) {
	t.Helper()
	var file junitSuites
	data, err := r.RequirementsJUnit()
	if err != nil || xml.Unmarshal(data, &file) != nil {
		t.Fatalf("%v\n%s", err, data)
	}
	for _, s := range file.Suites {
		all = append(all, s.Cases...)
	}
	return all
}

func TestTheRequirementsViewHasWhatWasSelectedAndNamesWhatIsBroken(t *testing.T) {
	id := spec.ProxyInternalLocalNodeEndpoints
	should := resultOf(requirement(t, spec.Should), "a", result.NonConformant)
	should.Seconds = 2
	cases := requirementCases(t, Build(Run{}, []result.Result{ignoredLocalPolicyResult("a", "b"), should}))
	timedWithReason := func(j junitCase) bool { return j.Time == "2.000" && j.Skipped != nil && j.Skipped.Text != "" }
	if len(cases) != 3 || !slices.ContainsFunc(cases, timedWithReason) {
		t.Errorf("want the two requirements and the run, with times and reasons: %+v", cases)
	}
	red := slices.DeleteFunc(cases, func(j junitCase) bool { return j.Failure == nil && j.Error == nil })
	if len(red) != 1 || red[0].Name != string(id)+": "+spec.Default().Get(id).Statement || red[0].Classname != "requirements.traffic-policies" ||
		!strings.HasPrefix(red[0].Failure.Message, "The proxy ") || !strings.Contains(red[0].Failure.Text, "Rerun") {
		t.Errorf("red cases: %+v", red)
	}
	if twice, _ := path.Match("junit*.xml", RequirementsFile); twice {
		t.Error("dashboards would count each failure twice")
	}
}

func TestTheRequirementsViewAgreesWithTheExitCode(t *testing.T) {
	forRandomRuns(t, func(t *testing.T, run *randomizedRun) {
		r := Build(run.Run, run.results)
		data, _ := r.RequirementsJUnit()
		failed, undecided, code := bytes.Contains(data, []byte("<failure ")), bytes.Contains(data, []byte("<error ")), r.ExitCode()
		if (failed || undecided) != (code != ExitConformant) || failed != (code == ExitNonConformant) {
			t.Errorf("exit code %d, with a failure: %t, with an error: %t", code, failed, undecided)
		}
	})
}

func TestYAMLTellsUntestedUnclaimedAndFailedFeaturesApart(t *testing.T) {
	r := Build(Run{Selection: &Selection{Unasked: []spec.ID{spec.ProxySCTPForwarded}}}, []result.Result{
		resultOf(spec.ProxyNodePortReachable, "a", result.Conformant), resultOf(spec.ProxyExternalIPReachable, "a", result.NonConformant),
		resultOf(spec.ProxyAffinityClientIP, "a", result.Unknown), resultOf(spec.ProxyDualStackPolicies, "a", result.NotApplicable),
	})
	var got yamlReport
	data, err := r.YAML()
	if err != nil || yaml.Unmarshal(data, &got) != nil {
		t.Fatalf("%v\n%s", err, data)
	}
	e := got.Profiles[0].Extended
	for id, list := range map[spec.ID][]string{
		spec.ProxyNodePortReachable: e.Supported, spec.ProxyExternalIPReachable: e.FailedFeatures, spec.ProxyAffinityClientIP: e.UndecidedFeatures,
		spec.ProxySCTPForwarded: e.Untested, spec.ProxyDualStackPolicies: e.Unsupported,
	} {
		if feature := spec.Default().Get(id).Feature; !slices.Contains(list, feature) || bytes.Count(data, []byte("- "+feature+"\n")) != 1 {
			t.Errorf("%s is in the wrong list:\n%s", feature, data)
		}
	}
}

func TestThePageNamesTheKnownDeviationsOfABehavior(t *testing.T) {
	id := spec.AllocUpdateFreesOwn
	known := Expectations{Deviations: []Expectation{{Requirement: id, Reason: "it does"}}}
	page, err := Build(Run{Expectations: known}, []result.Result{resultOf(id, "a", result.NonConformant)}).HTML()
	if err != nil || !bytes.Contains(page, []byte(`Known deviations in this run:</span> <a href="#`+id)) {
		t.Errorf("%s is not named; error %v", id, err)
	}
}

func TestRequirementIDsSuitTestGridTestRailAndGitLab(t *testing.T) {
	face, id := FormatNamed("requirement-ids"), requirement(t, spec.Must)
	if found, _ := path.Match("junit*.xml", face.File); !found {
		t.Errorf("TestGrid does not read %s", face.File)
	}
	var file junitSuites
	data, err := face.Render(Build(Run{}, []result.Result{resultOf(id, "a", result.Unknown)}))
	if err != nil || xml.Unmarshal(data, &file) != nil {
		t.Fatalf("%v\n%s", err, data)
	}
	explained := false
	for _, s := range file.Suites {
		for _, j := range s.Cases {
			if key := j.Classname + "." + j.Name; len(key) > 250 {
				t.Errorf("too long for TestRail: %s", key)
			}
			explained = explained || j.Name == string(id) && j.Error != nil && j.Error.Text != ""
		}
	}
	if !explained {
		t.Error("the inconclusive MUST has no body for GitLab to show")
	}
}
