// Package nodebinaries puts locally built Kubernetes binaries into the images on kind's nodes.
package nodebinaries

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/service-conformance/conformance/internal/util/staticbinary"
)

// The components that implement Services.
const (
	APIServer         = "kube-apiserver"
	ControllerManager = "kube-controller-manager"
	Proxy             = "kube-proxy"
)

var componentNames = []string{APIServer, ControllerManager, Proxy}

// Binary is a local build of a component.
type Binary struct {
	Name, Path string
	// Digest is "sha256:" followed by the file's hash.
	Digest string
}

// Find returns the component binaries in dir, and ignores other files. It returns an error if there are none.
func Find(dir string) (found []Binary, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("%w; name the directory that contains the binaries", err)
	}
	for _, entry := range entries {
		if !slices.Contains(componentNames, entry.Name()) {
			continue
		}
		b := Binary{Name: entry.Name(), Path: filepath.Join(dir, entry.Name())}
		if b.Digest, err = Digest(b.Path); err != nil {
			return nil, err
		}
		found = append(found, b)
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("%s contains none of %s; add one, or omit the flag to test the node image", dir, strings.Join(componentNames, ", "))
	}
	return found, nil
}

// Digest returns "sha256:" followed by the hash of the file at path.
func Digest(path string) (string, error) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return "", cmp.Or(err, errors.New(path+" is not a regular file"))
	}
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	hash, _, err := v1.SHA256(file)
	return hash.String(), err
}

// Check returns an error if the binary cannot run on nodes with the architecture nodeArch. nodeArch is empty if it is unknown.
func (b Binary) Check(nodeArch string) error {
	arch, err := staticbinary.Arch(b.Path)
	if err == nil && nodeArch != "" && arch != nodeArch {
		err = fmt.Errorf("%s is for %s, but the nodes run on %s", b.Path, arch, nodeArch)
	}
	if err != nil {
		return fmt.Errorf("%w; build it with `make WHAT=cmd/%s KUBE_BUILD_PLATFORMS=linux/%[3]s`, or with CGO_ENABLED=0 GOOS=linux GOARCH=%[3]s", err, b.Name, cmp.Or(nodeArch, runtime.GOARCH))
	}
	return nil
}
