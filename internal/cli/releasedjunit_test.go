package cli

import (
	"encoding/xml"
	"testing"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/report/bundle"
	"github.com/service-conformance/conformance/framework/runner"
)

func junitClassesByName(t *testing.T, data []byte) map[string]string {
	t.Helper()
	var file struct {
		Cases []struct {
			Name  string `xml:"name,attr"`
			Class string `xml:"classname,attr"`
		} `xml:"testsuite>testcase"`
	}
	if err := xml.Unmarshal(data, &file); err != nil {
		t.Fatal(err)
	}
	classes := map[string]string{}
	for _, c := range file.Cases {
		classes[c.Name] = c.Class
	}
	return classes
}

func TestReleasedJUnitCasesKeepTheirClasses(t *testing.T) {
	t.Parallel()
	files, err := bundle.Open("testdata/released/a771d5ff/bundle.tar.gz")
	if err != nil {
		t.Fatal(err)
	}
	var results []check.Result
	for d, cidr := range new(runner.Selection).Each() {
		results = append(results, check.Result{Suite: d.Suite, Check: d.Name, ServiceCIDR: cidr, Requirements: d.Requirements, Verdict: check.Conformant})
	}
	data, err := report.Build(report.Run{}, results).JUnit()
	if err != nil {
		t.Fatal(err)
	}
	released, current, compared := junitClassesByName(t, files["junit_01.xml"]), junitClassesByName(t, data), 0
	for name, want := range released {
		if got, ok := current[name]; ok {
			compared++
			if got != want {
				t.Errorf("%s has the class %s, but was released with %s", name, got, want)
			}
		}
	}
	if compared < len(released)*9/10 { // allow some misses, because the names of some cases include the Service CIDR
		t.Errorf("only %d of %d released cases were found", compared, len(released))
	}
}
