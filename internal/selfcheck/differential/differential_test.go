package differential

import (
	"context"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/testutil/leaktest"
	"github.com/service-conformance/conformance/internal/tier/reference/apiserver"
)

func TestMain(m *testing.M) { os.Exit(leaktest.Run(m)) }

func recordedCases(t *testing.T) []Case {
	t.Helper()
	cases, err := Recorded()
	if err != nil {
		t.Fatal(err)
	}
	return cases
}

// startReference starts a reference API server that is closed when the test ends.
func startReference(t *testing.T) Server {
	t.Helper()
	reference, err := apiserver.New(apiserver.Options{ServiceCIDRs: RecordedRanges()})
	if err != nil {
		t.Fatal(err)
	}
	if err := reference.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = reference.Close() })
	return Server{Client: &http.Client{Transport: reference}, URL: reference.URL(), Reference: true}
}

func TestTheReferenceAnswersAsDecided(t *testing.T) {
	server := startReference(t)
	for _, c := range recordedCases(t) {
		t.Run(c.Class+" "+c.Name, func(t *testing.T) {
			differences, err := Replay(context.Background(), server, c)
			if err != nil {
				t.Fatal(err)
			}
			for _, d := range differences {
				t.Error(d)
			}
		})
	}
}

func TestADeviationIsOneAgainstKubernetes(t *testing.T) {
	server := startReference(t)
	server.Reference = false
	for _, c := range recordedCases(t) {
		differences, err := Replay(context.Background(), server, c)
		if err != nil {
			t.Fatal(err)
		}
		if differs := len(differences) > 0; differs != hasReferenceResponse(c) {
			t.Errorf("%s: decided is %s, and the reference differs from kube-apiserver in %v", c.Name, c.Decided, differences)
		}
	}
}

func hasReferenceResponse(c Case) bool {
	return slices.ContainsFunc(c.Steps, func(s Step) bool { return s.Reference != nil })
}

const validCase = `class: W1
operation: o
before: b
kubernetes: k
decided: reference-corrected
why: w
steps:
- request: GET /api
  kubernetes: {code: 200}
`

func TestRecordedCasesDescribeHowTheReferenceDiffers(t *testing.T) {
	for _, c := range recordedCases(t) {
		if c.Decided != Corrected && (!hasReferenceResponse(c) || c.Now == "") {
			t.Errorf("%s: a %s case needs a step with a different reference response, and a description in now", c.Name, c.Decided)
		}
	}
}

func TestABadCaseIsNamed(t *testing.T) {
	if c, err := Parse("x/sound.yaml", []byte(validCase)); err != nil || c.Name != "sound" {
		t.Fatal(c.Name, err)
	}
	for _, bad := range []struct{ from, to, want string }{
		{"before: b", "befor: b", `case.yaml:3: unknown field "befor"`},
		{"{code: 200}", "{code: 200, warning: x}", `case.yaml:9: unknown field "warning"`},
		{"{code: 200}", "{code: many}", "case.yaml:9: cannot unmarshal"},
		{"steps:", "steps: [", "case.yaml:"},
		{validCase, "", "case.yaml: there is no case"},
		{"why: w", "", "case.yaml: why is missing"},
		{"class: W1", "class: one", `case.yaml: class "one" must be a letter followed by a number`},
		{"reference-corrected", "maybe", `case.yaml: decided is "maybe"`},
		{"reference-corrected", "deviation", "case.yaml: a deviation must specify its requirement"},
		{"reference-corrected", "tolerated", "case.yaml: decided is tolerated, which contradicts the recorded responses"},
		{"why: w", "why: w\nrequirement: api-nonsense", "case.yaml: unknown requirement api-nonsense"},
		{"GET /api", "GET", "case.yaml: request 1 must be a method and a path"},
		{"{code: 200}", "{reason: x}", "case.yaml: the response to request 1 has no status code"},
	} {
		_, err := Parse("case.yaml", []byte(strings.Replace(validCase, bad.from, bad.to, 1)))
		if err == nil || !strings.HasPrefix(err.Error(), bad.want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%q for %q: %v, want %s", bad.to, bad.from, err, bad.want)
		}
	}
}

func TestEveryPartOfAnAnswerIsCompared(t *testing.T) {
	got := apiResponse{code: 422, warnings: []string{"w in ns"}, object: map[string]any{
		"reason": "Invalid", "details": map[string]any{"causes": []any{map[string]any{"field": "b"}, map[string]any{"field": "a"}}}, "list": []any{1.0},
	}}
	right := func() Answer {
		return Answer{Code: 422, Reason: "Invalid", Causes: []string{"a", "b"}, Warnings: []string{"w in {namespace}"},
			Object: map[string]any{"list.0": 1, "list.1": nil, "reason": "*"}}
	}
	placeholders := strings.NewReplacer("{namespace}", "ns")
	want := right()
	if d := want.compare(got, placeholders); len(d) > 0 {
		t.Error(d)
	}
	want = right()
	want.Code, want.Or = 400, &Answer{Code: 422, Reason: "Invalid", Causes: want.Causes, Warnings: want.Warnings}
	if d := want.compare(got, placeholders); len(d) > 0 {
		t.Errorf("the other answer is as good: %v", d)
	}
	for what, change := range map[string]func(*Answer){
		"code":     func(a *Answer) { a.Code = 400 },
		"reason":   func(a *Answer) { a.Reason = "" },
		"causes":   func(a *Answer) { a.Causes = []string{"a"} },
		"warnings": func(a *Answer) { a.Warnings = nil },
		"list.0":   func(a *Answer) { a.Object["list.0"] = 2 },
		"list.1":   func(a *Answer) { a.Object["list.1"] = "*" },
	} {
		want := right()
		change(&want)
		if d := want.compare(got, placeholders); len(d) != 1 || d[0].What != what {
			t.Errorf("%s: %v", what, d)
		}
	}
}
