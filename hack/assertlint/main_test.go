package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestOnlyVagueAssertionsAreRefused(t *testing.T) {
	source, err := os.ReadFile("testdata/suite/suite.go")
	if err != nil {
		t.Fatal(err)
	}
	problems, err := lint("./testdata/suite")
	if err != nil {
		t.Fatal(err)
	}
	for i, line := range strings.Split(string(source), "\n") {
		refused := slices.ContainsFunc(problems, func(p string) bool { return strings.Contains(p, fmt.Sprintf("suite.go:%d:", i+1)) })
		if refused != strings.HasSuffix(line, "// refused") {
			t.Errorf("refused is %t for %s", refused, line)
		}
	}
}
