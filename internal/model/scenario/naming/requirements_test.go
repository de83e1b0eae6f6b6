package naming

import (
	"bytes"
	"os"
	"regexp"
	"slices"
	"testing"
)

// If Diagnosable lacked a requirement, --focus on that requirement would skip the checks that can report it.
func TestDiagnosableListsEveryRequirementThatADiagnosisNames(t *testing.T) {
	list, err := os.ReadFile("requirements.go")
	if err != nil {
		t.Fatal(err)
	}
	table, err := os.ReadFile("../../../catalogue/servicefield/table.go")
	if err != nil {
		t.Fatal(err)
	}
	list = append(list, bytes.ReplaceAll(table, []byte("}"), []byte(","))...)
	list = append(list, "spec.ProxyAffinityTimeoutDefault,spec.ProxyHealthCheckPortCloses,"...) // the few checks that can fail these declare them separately
	const suite, engine = "../../../../suites/proxy/", "../../../engine/"
	for _, path := range []string{
		"naming.go", "rules.go", "../oracle/handover.go", "../oracle/judge.go", "../oracle/oracle.go", "../oracle/route.go", "../oracle/session.go", suite + "generated/allfeatures.go",
		engine + "batch.go", engine + "bystanders.go", engine + "diagnosis.go", engine + "expiry.go", engine + "shrink.go", engine + "trial.go",
	} {
		source, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range regexp.MustCompile(`spec\.Proxy\w+`).FindAll(source, -1) {
			if !bytes.Contains(list, append(slices.Clip(name), ',')) {
				t.Errorf("%s names %s: add it to Diagnosable, or to the Effects of its field", path, name)
			}
		}
	}
}
