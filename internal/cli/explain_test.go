package cli

import (
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/deviation"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/words"
)

func TestExplainShowsHowToRepeatTheChecksByHand(t *testing.T) {
	t.Parallel()
	stdout, stderr, code := runConformance(t, t.TempDir(), "explain", "alloc-duplicate-refused", "--requests")
	if code != report.ExitConformant {
		t.Fatalf("exit code %d: %s", code, stderr)
	}
	for _, say := range []string{
		"manual steps for the check \"rejects a NodePort or LoadBalancer Service that requests a clusterIP in use\"",
		"\n  kubectl create namespace try-1\n  kubectl create -n try-1 -f - <<<'{\"kind\":\"Service\"",
		"\n  look for: rejects a NodePort or LoadBalancer Service that requests a clusterIP in use\n",
	} {
		if !strings.Contains(stdout, say) {
			t.Errorf("it does not say %q:\n%s", say, stdout)
		}
	}
	if testNamespacePattern.MatchString(stdout) {
		t.Errorf("it names a namespace of the run:\n%s", stdout)
	}
	for id, say := range map[string]string{
		"alloc-upper-band-first":    "# and 28 more like it",
		"alloc-service-abstraction": "unchecked ",
	} {
		if stdout, stderr, code := runConformance(t, t.TempDir(), "explain", id, "--requests"); code != report.ExitConformant || !strings.Contains(stdout, say) {
			t.Errorf("%s: exit code %d: %s%s", id, code, stdout, stderr)
		}
	}
}

func TestExplainSpeaksTheLanguageThatIsAskedFor(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		env      []string
		args     string
		wantText string
	}{
		{nil, "--lang ja", "クラスターIP"},
		{nil, "--lang zh", "集群 IP"},
		{[]string{"LC_ALL=", "LC_MESSAGES=", "LANG=ja_JP.UTF-8"}, "", "クラスターIP"},
		{[]string{"LC_ALL=zh_CN.UTF-8", "LANG=ja_JP.UTF-8"}, "", "集群 IP"},
	} {
		stdout, stderr, code := runConformanceWithEnv(t, t.TempDir(), c.env, append([]string{"explain", "alloc-duplicate-refused"}, strings.Fields(c.args)...)...)
		if code != report.ExitConformant || !strings.Contains(strings.SplitN(stdout, "\n", 3)[1], c.wantText) || strings.Contains(stdout, "\nsource ") {
			t.Errorf("%v %s: exit code %d\n%s%s", c.env, c.args, code, stdout, stderr)
		}
	}
	for _, env := range [][]string{{"LC_ALL=C"}, {"LC_ALL=de_DE.UTF-8"}, {"LC_ALL=", "LC_MESSAGES=", "LANG="}} {
		if stdout, _, _ := runConformanceWithEnv(t, t.TempDir(), env, "explain", "alloc-duplicate-refused"); strings.ContainsFunc(strings.SplitN(stdout, "\n", 3)[1], func(r rune) bool { return r > 0x2fff }) {
			t.Errorf("%v: %s", env, stdout)
		}
	}
}

// Values must line up in every language.
func TestLabelsOfExplainFitTheirColumn(t *testing.T) {
	for language, texts := range words.Of(words.Explain) {
		for key, text := range texts {
			if strings.HasSuffix(text, ":") || strings.HasSuffix(text, "：") || strings.Contains(text, " ") && len(text) > 2*labelWidth || strings.Contains(text, "{") || key == "explain-taken" {
				continue // a sentence, not a label
			}
			filled, columns := padRight(text, labelWidth), 0
			for _, r := range filled {
				columns++
				if r >= firstWideRune {
					columns++
				}
			}
			if columns != labelWidth {
				t.Errorf("%s: the label %q takes %d columns, with what fills it up, of %d", language, text, columns, labelWidth)
			}
		}
	}
}

func TestExplainShowsTheClassOfEachPublicBug(t *testing.T) {
	t.Parallel()
	for id, say := range map[string]string{
		"proxy-many-ports":                "same trigger on a fault: many-ports-ignored (model-labelled)",
		"api-strategic-merge-same-number": "not covered (model-labelled)",
	} {
		if stdout, stderr, code := runConformance(t, t.TempDir(), "explain", id); code != report.ExitConformant || !strings.Contains(stdout, say) {
			t.Errorf("%s: exit code %d, want %q: %s%s", id, code, say, stdout, stderr)
		}
	}
}

func TestExplainGivesTheReasonForALevel(t *testing.T) {
	r := &spec.Requirement{
		ID: "api-example", Sources: []string{"service-v1#spec.type", "service-v1#spec.ports"},
		PromisedBy: "service-v1#spec.ports", InferredFrom: "It follows.", LevelReason: "No page says more.",
	}
	for _, class := range deviation.Classes {
		r.Deviations = append(r.Deviations, deviation.Deviation{Implementation: "kubernetes", Class: class})
	}
	var out strings.Builder
	explainRequirement(&out, r, "en")
	for _, want := range []string{
		"source       Service [v1] API reference, section spec.type\n",
		"promised by  Service [v1] API reference, section spec.ports\n",
		"inferred     It follows.\n",
		"why level    No page says more.\n",
		"a bug against documented behavior (model-labelled)\n",
		"intended, or a known trade-off (model-labelled)\n",
		"no document promises what the check asks (model-labelled)\n",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing from:\n%s", want, &out)
		}
	}
}
