package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRatiosAreTakenWithinPairs(t *testing.T) {
	var out strings.Builder
	writeRatios(&out, "case", [][2]runCost{{{wall: 10}, {wall: 5}}, {{wall: 100}, {wall: 25}}, {{wall: 20}, {wall: 30}}})
	if want := "wall time, s 20.0 25.0 0.50 (0.25 to 1.50)"; !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
		t.Errorf("no %q in:\n%s", want, &out)
	}
}

func TestProgramsAlternateAndMustAgree(t *testing.T) {
	t.Setenv("BENCH_FLAGS", "")
	dir := t.TempDir()
	order := filepath.Join(dir, "order")
	program := func(name, checks string) string {
		path := filepath.Join(dir, name)
		script := "#!/bin/sh\nprintf '" + name + "%s ' $3 >>'" + order + "'\necho '{\"checks\":[" + checks + "]}' >report.json\n"
		if err := os.WriteFile(path, []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
		return path
	}
	base := program("base", `{"check":"a","verdict":"conformant"},{"check":"b","verdict":"not judged"}`)
	more := program("more", `{"check":"a","verdict":"conformant"},{"check":"b","verdict":"conformant"}`)
	var out strings.Builder
	if err := find("reference").compare([2]string{base, more}, dir, 2, &out); err != nil || !strings.Contains(out.String(), "checks tested: base 1, new 2") {
		t.Errorf("%v\n%s", err, &out)
	}
	if got, _ := os.ReadFile(order); string(got) != "base1 more1 more2 base2 " {
		t.Errorf("programs and seeds: %s", got)
	}
	err := find("reference").compare([2]string{base, program("other", `{"check":"a","verdict":"unknown"}`)}, dir, 1, &out)
	if !errors.Is(err, errVerdicts) || !strings.Contains(err.Error(), "a: unknown, was conformant") {
		t.Errorf("a changed verdict: %v", err)
	}
}
