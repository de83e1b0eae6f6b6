// Command apicheck fails if the exported Go API of a module is incompatible with a snapshot of a release. The snapshot is a file, so the
// check works in shallow clones and source archives, and does not compile the release.
//
//	apicheck [-write] MODULE_DIR SNAPSHOT
package main

import (
	"archive/zip"
	"bytes"
	"errors"
	"flag"
	"fmt"
	"go/token"
	"go/types"
	"os"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

// exportSuffix is the file extension of the entries in a snapshot. A snapshot is a zip archive with the export data of each package.
const exportSuffix = ".export"

func main() {
	write := flag.Bool("write", false, "write the snapshot instead of comparing with it")
	flag.Parse()
	if flag.NArg() != 2 {
		fmt.Fprintln(os.Stderr, "usage: apicheck [-write] MODULE_DIR SNAPSHOT")
		os.Exit(64)
	}
	run := compareWithSnapshot
	if *write {
		run = writeSnapshot
	}
	if err := run(flag.Arg(0), flag.Arg(1)); err != nil {
		fmt.Fprintln(os.Stderr, "apicheck:", err)
		os.Exit(1)
	}
}

// loadPublicPackages returns the packages of a module that other modules can import.
func loadPublicPackages(dir string) (public []*types.Package, err error) {
	all, err := packages.Load(&packages.Config{Dir: dir, Mode: packages.NeedName}, "./...")
	if err != nil {
		return nil, err
	}
	var paths []string
	for _, p := range all {
		if p.Name != "main" && !slices.Contains(strings.Split(p.PkgPath, "/"), "internal") {
			paths = append(paths, p.PkgPath)
		}
	}
	if all, err = packages.Load(&packages.Config{Dir: dir, Mode: packages.NeedName | packages.NeedTypes}, paths...); err != nil {
		return nil, err
	}
	if packages.PrintErrors(all) > 0 {
		return nil, errors.New("the module does not compile")
	}
	for _, p := range all {
		public = append(public, p.Types)
	}
	return public, nil
}

func writeSnapshot(dir, snapshot string) error {
	api, err := loadPublicPackages(dir)
	if err != nil {
		return err
	}
	var data bytes.Buffer
	archive := zip.NewWriter(&data)
	for _, p := range api {
		entry, err := archive.Create(p.Path() + exportSuffix)
		if err == nil {
			err = gcexportdata.Write(entry, token.NewFileSet(), p) // an empty file set keeps local paths out of the snapshot
		}
		if err != nil {
			return err
		}
	}
	if err := archive.Close(); err != nil {
		return err
	}
	return os.WriteFile(snapshot, data.Bytes(), 0o644)
}

const internalPrefix = "github.com/service-conformance/conformance/internal/"

// movedPackages lists internal packages that have moved since the release and whose types appear in its API, as old path to new path under internal/.
// Other modules cannot import internal packages, so readSnapshot applies these moves to keep them from being reported as incompatible.
var movedPackages = map[string]string{"catalogues": "result/definition", "scratch": "util/scratch", "transcript": "result/transcript", "verdict": "result/verdict"}

func readSnapshot(snapshot string) (api []*types.Package, err error) {
	archive, err := zip.OpenReader(snapshot)
	if err != nil {
		return nil, err
	}
	defer archive.Close()
	positions, imports := token.NewFileSet(), map[string]*types.Package{}
	for _, file := range archive.File {
		entry, err := file.Open()
		if err != nil {
			return nil, err
		}
		p, err := gcexportdata.Read(entry, positions, imports, strings.TrimSuffix(file.Name, exportSuffix))
		if err = errors.Join(err, entry.Close()); err != nil {
			return nil, err
		}
		api = append(api, p)
	}
	for old, now := range movedPackages {
		if p := imports[internalPrefix+old]; p != nil {
			*p = *types.NewPackage(internalPrefix+now, old)
		}
	}
	return api, nil
}

// followAliases handles a type that has moved to an internal package and left an alias behind. apidiff would report that as a change, although
// programs still compile. Relabeling the type with its old package makes apidiff compare its fields and methods.
func followAliases(released, current []*types.Package) {
	for _, p := range current {
		i := slices.IndexFunc(released, func(old *types.Package) bool { return old.Path() == p.Path() })
		if i < 0 {
			continue
		}
		for _, name := range p.Scope().Names() {
			was, _ := released[i].Scope().Lookup(name).(*types.TypeName)
			target, _ := types.Unalias(p.Scope().Lookup(name).Type()).(*types.Named)
			if was != nil && !was.IsAlias() && target != nil && target.Obj().Pkg() != nil && strings.Contains(target.Obj().Pkg().Path(), "/internal/") {
				*target.Obj() = *types.NewTypeName(token.NoPos, p, name, target)
			}
		}
	}
}

func compareWithSnapshot(dir, snapshot string) error {
	released, err := readSnapshot(snapshot)
	if err != nil {
		return fmt.Errorf("read %s: %w", snapshot, err)
	}
	current, err := loadPublicPackages(dir)
	if err != nil {
		return err
	}
	followAliases(released, current)
	var breaks []string
	for _, change := range apidiff.ModuleChanges(&apidiff.Module{Packages: released}, &apidiff.Module{Packages: current}).Changes {
		if !change.Compatible {
			breaks = append(breaks, change.Message)
		}
	}
	if len(breaks) > 0 {
		slices.Sort(breaks)
		return fmt.Errorf("these changes break programs written for the released API (see docs/reference/compatibility.md):\n  %s", strings.Join(breaks, "\n  "))
	}
	fmt.Printf("the API of all %d released packages is compatible\n", len(released))
	return nil
}
