package releases

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/fixtures"
)

const repositoryRoot = "../../.."

func TestParse(t *testing.T) {
	got, err := parse("# comment\n\nv1.7.2 go1 e1 c1 v1.7.0\nv1.8.0-rc.0 go2 e2 c2 -")
	want := []Release{{7, "v1.7.2", "go1", "e1", "c1", "v1.7.0", true}, {8, "v1.8.0-rc.0", "go2", "e2", "c2", "", false}}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, error %v", got, err)
	}
	for text, want := range map[string]string{
		"":                               "final release",
		"v1.8.0-rc.0 g e c -":            "final release",
		"v1.7.2 g e c":                   "four more columns",
		"v1.7 g e c -":                   "a Kubernetes version",
		"v1.7.2 g e c -\nv1.9.0 g e c -": "v1.9.0 follows v1.7.2",
	} {
		if _, err := parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: error %v, want one about %q", text, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(string(fixtures.Read("kubernetes-releases.txt")))
	f.Fuzz(func(t *testing.T, text string) {
		rows, _ := parse(text)
		for i, r := range rows {
			if r.Minor != rows[0].Minor+i {
				t.Errorf("row %d is %s", i, r.Version)
			}
		}
	})
}

func TestForTakesTheNearestRow(t *testing.T) {
	for minor, want := range map[int]Release{0: Oldest(), Default().Minor: Default(), Newest().Minor + 1: Newest()} {
		if got := For(minor); got != want {
			t.Errorf("1.%d: got %v, want %v", minor, got, want)
		}
	}
}

func TestScriptListsTheFinalReleases(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("it runs a shell script")
	}
	var want []string
	for _, r := range slices.Backward(All()) {
		if r.Final {
			want = append(want, r.Version)
		}
	}
	for arg, want := range map[string][]string{"final": want, "default": {Default().Version}} {
		out, err := exec.CommandContext(t.Context(), repositoryRoot+"/hack/kubernetes-releases.sh", arg).Output()
		if got := strings.Fields(string(out)); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %v, error %v; want %v", arg, got, err, want)
		}
	}
}

// findAllInFile returns the first capture group of each match of pattern in the file.
func findAllInFile(t *testing.T, path, pattern string) (all []string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
		all = append(all, string(m[1]))
	}
	return all
}

func TestDocumentsStateTheSupportedRange(t *testing.T) {
	want := fmt.Sprintf("1.%d to 1.%d", Oldest().Minor, Newest().Minor)
	for _, name := range []string{"README.md", "docs/reference/compatibility.md", "docs/reference/evidence.md"} {
		if got := findAllInFile(t, filepath.Join(repositoryRoot, name), `Kubernetes \**(1\.\d+ to 1\.\d+)\** is \[?supported`); !slices.Equal(got, []string{want}) {
			t.Errorf("%s must say that Kubernetes %s is supported, and says %q", name, want, got)
		}
	}
}

func TestWorkflowsUseTheListedNodeImages(t *testing.T) {
	var listed []string
	for _, r := range All() {
		if r.KindNode != "" {
			listed = append(listed, r.KindNode)
		}
	}
	newest := listed[len(listed)-1]
	paths, err := filepath.Glob(repositoryRoot + "/.github/workflows/*.yaml")
	if err != nil || len(paths) == 0 {
		t.Fatalf("workflows %v, error %v", paths, err)
	}
	for _, path := range paths {
		for _, tag := range findAllInFile(t, path, `kindest/node:(v[\d.]+)`) {
			if tag != newest {
				t.Errorf("%s uses the node image %s instead of %s", path, tag, newest)
			}
		}
	}
	matrix := findAllInFile(t, repositoryRoot+"/.github/workflows/kind.yaml", `"kubernetes": "([^"]*)"`)
	if got, want := slices.Compact(slices.Sorted(slices.Values(matrix))), slices.Sorted(slices.Values(listed)); !slices.Equal(got, want) {
		t.Errorf(".github/workflows/kind.yaml tests the node images %v instead of %v", got, want)
	}
}
