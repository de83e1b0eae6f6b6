package main

import (
	"fmt"
	"strings"

	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/report/words"
)

// headlineReports are the published reports that the README compares: the heading of each column, and the report's directory.
var headlineReports = []struct{ heading, dir string }{
	{"[Kubernetes 1.37.1, iptables](reports/kind/v1.37.1/iptables/report.md)", "reports/kind/v1.37.1/iptables"},
	{"[Cilium 1.20.2](hack/candidates/cilium/README.md#on-kind)", "reports/cilium/v1.20.2/kind"},
	{"[Calico 3.32.1, eBPF](hack/candidates/calico/README.md#on-kind)", "reports/calico/v3.32.1/kind"},
}

// resultsTable returns a Markdown table with the result of each of the six behaviors in each of headlineReports.
func resultsTable() (string, error) {
	header, cells := "| Behavior |", map[string]string{}
	for _, column := range headlineReports {
		r, err := bundle.OpenReport(column.dir + "/bundle.tar.gz")
		if err != nil {
			return "", err
		}
		header += " " + column.heading + " |"
		for _, b := range r.Behaviors() {
			b.Failed = nil // the report lists them
			cells[b.Name] += " " + b.String() + " |"
		}
	}
	table := header + "\n|" + strings.Repeat("---|", 1+len(headlineReports)) + "\n"
	for _, b := range sixbehaviors.All() {
		table += fmt.Sprintf("| %s |%s\n", words.Say(b.Name), cells[b.Name])
	}
	return table, nil
}
