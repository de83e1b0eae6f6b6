package image

import (
	"cmp"
	"debug/buildinfo"
	"errors"
	"fmt"
	"os"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/service-conformance/conformance/internal/util/staticbinary"
)

// staticBuildHint is appended to the error about a binary that cannot run in the image.
const staticBuildHint = "build one with: GOOS=linux GOARCH=%s CGO_ENABLED=0 go build -o %s ./cmd/conformance, and pass it to --binary"

// executable is a static Linux binary to build an image from.
type executable struct {
	path     string
	size     int64
	platform v1.Platform
	// version is the binary's module version, or "devel".
	version string
}

// inspectExecutable describes a static Linux binary. It returns an error for any other file.
func inspectExecutable(path string) (*executable, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, fmt.Errorf("inspect the binary: %w", err)
	}
	arch, err := staticbinary.Arch(path)
	if errors.Is(err, staticbinary.ErrDynamic) {
		return nil, fmt.Errorf("%w; "+staticBuildHint, err, arch, "conformance-static")
	}
	if err != nil {
		return nil, fmt.Errorf("%w; "+staticBuildHint, err, cmp.Or(arch, "amd64"), "conformance-linux")
	}
	e := &executable{path: path, size: info.Size(), platform: v1.Platform{OS: "linux", Architecture: arch}, version: "devel"}
	if built, err := buildinfo.ReadFile(path); err == nil && built.Main.Version != "" && built.Main.Version != "(devel)" {
		e.version = built.Main.Version
	}
	return e, nil
}
