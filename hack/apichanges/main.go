// Command apichanges lists the fields and field docs of the Service API that differ between two Kubernetes versions,
// as Markdown. It reads the OpenAPI document in each version's Go module. Like diff, it exits 1 if they differ.
//
//	go run ./hack/apichanges [-from VERSION] VERSION
package main

import (
	"archive/zip"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strings"

	"github.com/service-conformance/conformance/internal/util/releases"
)

func main() {
	from := flag.String("from", releases.Newest().Version, "the Kubernetes version to compare with")
	flag.Parse()
	if flag.NArg() != 1 {
		fmt.Fprintln(os.Stderr, "usage: apichanges [-from VERSION] VERSION")
		os.Exit(2)
	}
	var apis [2]apiDeclarations
	for i, version := range []string{*from, flag.Arg(0)} {
		var err error
		if apis[i], err = downloadAPI(context.Background(), version); err != nil {
			fmt.Fprintf(os.Stderr, "apichanges: read the API of Kubernetes %s: %v\n", version, err)
			os.Exit(2)
		}
	}
	changes := compareAPIs(apis[0], apis[1])
	fmt.Printf("## Changes in the Service API from %s to %s\n\n", *from, flag.Arg(0))
	if len(changes) == 0 {
		fmt.Printf("None, in %d types and fields.\n", len(apis[1]))
		return
	}
	fmt.Print(strings.Join(changes, "\n"))
	os.Exit(1)
}

func downloadAPI(ctx context.Context, version string) (apiDeclarations, error) {
	module := "k8s.io/kubernetes@" + version
	cmd := exec.CommandContext(ctx, "go", "mod", "download", "-json", module)
	cmd.Dir, cmd.Stderr = os.TempDir(), os.Stderr // run outside this module, so that its go.sum does not change
	out, err := cmd.Output()
	// The command fails for a module that needs a newer Go, but only after it has downloaded and verified the archive.
	var info struct{ Zip, Sum, Error string }
	if json.Unmarshal(out, &info) != nil || info.Sum == "" {
		return nil, fmt.Errorf("go mod download: %w: %s", err, info.Error)
	}
	archive, err := zip.OpenReader(info.Zip)
	if err != nil {
		return nil, err
	}
	defer archive.Close()
	document, err := fs.ReadFile(archive, module+"/api/openapi-spec/swagger.json")
	if err != nil {
		return nil, err
	}
	return parseOpenAPI(document, rootTypes)
}
