package report

import (
	"os/exec"
	"strings"
	"testing"
)

func TestReadingAReportLinksNoTestFramework(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", ".", "./bundle").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for path := range strings.Lines(string(out)) {
		if strings.HasPrefix(path, "github.com/onsi/") {
			t.Errorf("a program that reads a report links %s", strings.TrimSpace(path))
		}
	}
}
