//go:build linux

package main

import (
	"errors"
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
)

func TestOnlyDeviationsThatAreListedAsIntermittentMayDiffer(t *testing.T) {
	of := func(v result.Verdict, known *report.Expectation) *report.CheckVerdict {
		return &report.CheckVerdict{Result: result.Result{Verdict: v}, KnownDeviation: known}
	}
	good, bad := of(result.Conformant, nil), of(result.NonConformant, nil)
	listed, intermittent := of(result.NonConformant, &report.Expectation{}), of(result.NonConformant, &report.Expectation{Intermittent: true})
	for _, c := range []struct {
		runs []*report.CheckVerdict
		may  bool
	}{
		{[]*report.CheckVerdict{good, intermittent, good}, true},
		{[]*report.CheckVerdict{good, listed}, false},
		{[]*report.CheckVerdict{good, bad}, false},
		{[]*report.CheckVerdict{good, intermittent, bad}, false},
		{[]*report.CheckVerdict{intermittent, of(result.Unknown, nil)}, false},
	} {
		verdicts := map[result.Verdict][]int{}
		for i, v := range c.runs {
			verdicts[verdictOf(v)] = append(verdicts[verdictOf(v)], i)
		}
		if onlyIntermittent(verdicts) != c.may {
			t.Errorf("%v: may differ is %v", verdicts, !c.may)
		}
	}
}

func TestOnlyDecidedVerdictsAreCompared(t *testing.T) {
	for _, c := range []struct {
		runs []result.Verdict
		same bool
	}{
		{[]result.Verdict{result.Conformant, result.Unknown}, true},
		{[]result.Verdict{result.NonConformant, result.Unknown}, true},
		{[]result.Verdict{result.Conformant, result.NonConformant}, false},
		{[]result.Verdict{result.Conformant, result.Unknown, result.NonConformant}, false},
		{[]result.Verdict{result.Conformant, result.NotJudged}, false},
		{[]result.Verdict{result.Conformant, listedIntermittent, result.Unknown}, true},
	} {
		verdicts := map[result.Verdict][]int{}
		for i, v := range c.runs {
			verdicts[v] = append(verdicts[v], i)
		}
		if onlyUndecided(verdicts) != c.same {
			t.Errorf("%v: the same where it was decided is %v", c.runs, !c.same)
		}
	}
}

func TestDescendantsAreFoundByName(t *testing.T) {
	child := exec.Command("cat")
	input, err := child.StdinPipe()
	if err = errors.Join(err, child.Start()); err != nil {
		t.Fatal(err)
	}
	defer child.Wait()
	defer input.Close()
	if got := descendantPIDs(os.Getppid(), "cat"); !slices.Contains(got, child.Process.Pid) {
		t.Errorf("got %v, want the grandchild %d", got, child.Process.Pid)
	}
	if got := descendantPIDs(os.Getpid(), "dog"); len(got) > 0 {
		t.Errorf("got %v for another name", got)
	}
}

func TestKubeconfigOf(t *testing.T) {
	for want, args := range map[string][]string{"a": {"run", "--kubeconfig", "a"}, "b": {"--kubeconfig=b", "x"}, "": {"run", "--kubeconfig"}} {
		if got := kubeconfigFlagValue(args); got != want {
			t.Errorf("%q of %q, want %q", got, args, want)
		}
	}
}

func TestStressesAreNamed(t *testing.T) {
	if chosen, err := parseStresses("disk,none"); err != nil || len(chosen) != 2 || chosen[0].name != "disk" {
		t.Errorf("%v, error %v", chosen, err)
	}
	if _, err := parseStresses("disk,rain"); err == nil {
		t.Error("rain is no stress")
	}
}
