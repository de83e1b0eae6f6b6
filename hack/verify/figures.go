package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

const figuresStartMarker, figuresEndMarker = "<!-- figures: written by make generate -->\n", "<!-- end of figures -->"

// pageWithFigures reads the file at pagePath, and returns its text with the current numbers of requirements, checks and faults between the markers.
func pageWithFigures(pagePath string) (string, error) {
	text, err := os.ReadFile(pagePath)
	if err != nil {
		return "", err
	}
	before, rest, _ := strings.Cut(string(text), figuresStartMarker)
	_, after, found := strings.Cut(rest, figuresEndMarker)
	if !found {
		return "", fmt.Errorf("%s has no place for the figures: add %q", pagePath, figuresStartMarker+figuresEndMarker)
	}
	checked := len(runner.ChecksByRequirement())
	figures := fmt.Sprintf("The specification has **%d requirements**. **%d checks** test %d of them, and the others state why they have no check.\n"+
		"The checks are themselves tested against **%d faults**, deliberate bugs in the reference.\n",
		len(spec.Default().Requirements), len(harness.All()), checked, len(fault.All()))
	return before + figuresStartMarker + figures + figuresEndMarker + after, nil
}
