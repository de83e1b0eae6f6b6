package programs

import (
	"errors"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"testing"

	"github.com/service-conformance/conformance/internal/testutil/fakes"
)

func TestSourceOfServiceController(t *testing.T) {
	formatted, err := format.Source([]byte(serviceControllerMain))
	fakes.Must(t, err)
	if string(formatted) != serviceControllerMain {
		t.Error("gofmt would change the source of the service controller")
	}
}

func TestServiceControllerOfAnotherSourceIsNotUsed(t *testing.T) {
	fakeToolchain(t)
	o := BuildOptions{CacheDir: t.TempDir(), Components: []Component{Etcd, ServiceController}}
	b, err := Build(t.Context(), o)
	fakes.Must(t, err)
	if _, err := lookUpCache(o.CacheDir, Version{Minor: 37, Patch: 1}, o.Components); err != nil {
		t.Errorf("what was built is not found: %v", err)
	}
	m, err := readManifest(b.Dir, Version{Minor: 37, Patch: 1})
	fakes.Must(t, err)
	m.ServiceController = "0123456789abcdef"
	fakes.Must(t, writeManifest(b.Dir, *m, o.Components))
	if _, err := lookUpCache(o.CacheDir, Version{Minor: 37, Patch: 1}, o.Components); !errors.Is(err, errNotCached) {
		t.Errorf("a program of another source: %v", err)
	}
}

// The source must compile with the Go language version of Kubernetes 1.28. Its imports cannot be resolved here, so some type errors are
// expected; the old version must cause no additional errors.
func TestServiceControllerCompilesInTheModuleOfTheOldestRelease(t *testing.T) {
	typeErrors := func(source, goVersion string) (all []string) {
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, "main.go", source, parser.ParseComments)
		fakes.Must(t, err)
		config := types.Config{GoVersion: goVersion, Error: func(err error) {
			if e, ok := errors.AsType[types.Error](err); ok {
				all = append(all, e.Msg)
			}
		}}
		_, _ = config.Check("main", files, []*ast.File{file}, nil)
		return all
	}
	source := serviceControllerMain + "var _ = min(1, 2)"
	want := typeErrors(source, "")
	if slices.Equal(typeErrors(source, "go1.20"), want) {
		t.Fatal("the type checker ignores the language version")
	}
	if got := typeErrors(languageVersion+source, "go1.20"); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
