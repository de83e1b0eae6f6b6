package collection

import (
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/catalogue/publications"
	"github.com/service-conformance/conformance/internal/report"
)

func TestEveryNameGetsADirectoryOfItsOwn(t *testing.T) {
	var seen []string
	for _, text := range []string{"v1.37.1+k3s1", "v1.37.1-k3s1", "Acme Engine", "../a/b", "..", "容器服务", "容器引擎", "云 K8s", "雲 K8s"} {
		name := directoryName(text)
		if !validNamePattern.MatchString(name) || slices.Contains(seen, name) {
			t.Errorf("%q gets %q", text, name)
		}
		seen = append(seen, name)
	}
}

func TestTheIndexLeadsWithTheNewestResultOfEachImplementation(t *testing.T) {
	var all []Entry
	for _, name := range []string{"a v1.0.0+k3s9", "a v1.0.0+k3s10", "a v0.9.0", "b v1"} {
		project, version, _ := strings.Cut(name, " ")
		r := report.Build(report.Run{Submitter: &report.Submitter{Project: project, Version: version}}, nil)
		all = append(all, Entry{Implementation: project, Version: version, Mode: "m", Report: r})
	}
	all[3].Report.Catalogue = publications.Publications()[0].Digest
	files, err := Index(all)
	lead, _, _ := strings.Cut(string(files[IndexFile]), "## Catalogue")
	if err != nil || strings.Count(lead, "report.md") != 2 || !strings.Contains(lead, "(a/v1.0.0+k3s10/m/") || !strings.Contains(lead, "(b/v1/m/report.md), catalogue 1: ") {
		t.Errorf("error %v:\n%s", err, lead)
	}
}
