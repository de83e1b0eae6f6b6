package programs

import (
	"context"
	"fmt"
	"go/version"
	"strings"

	"github.com/service-conformance/conformance/internal/util/releases"
)

// goToolFor returns a go command that can build a release. If the installed Go is too old, it selects the toolchain
// that is pinned for the release, even with GOTOOLCHAIN=local, which actions/setup-go sets for a whole job.
func goToolFor(ctx context.Context, dir string, v Version, say func(string)) (*goTool, error) {
	tool, err := newGoTool(dir)
	if err != nil {
		return nil, err
	}
	installed, err := tool.getenv(ctx, "GOVERSION")
	if err != nil {
		return nil, err
	}
	pinned := releases.For(v.Minor).Go
	if !isOlderGoMinor(installed, pinned) {
		return tool, nil
	}
	setting, err := tool.getenv(ctx, "GOTOOLCHAIN")
	if err != nil {
		return nil, err
	}
	say(fmt.Sprintf("note: building Kubernetes %s with %s, which Go may download, because %s is too old", v, pinned, installed))
	tool.env = append(tool.env, "GOTOOLCHAIN="+withToolchainSwitchMode(pinned, setting))
	return tool, nil
}

// isOlderGoMinor reports whether the installed Go is of an older minor version. A development build counts as new enough.
func isOlderGoMinor(installed, pinned string) bool {
	installed, _, _ = strings.Cut(installed, " ") // drop any GOEXPERIMENT suffix, such as " X:boringcrypto"
	return version.IsValid(installed) && version.Compare(version.Lang(installed), version.Lang(pinned)) < 0
}

// withToolchainSwitchMode appends "+auto" or "+path" to the toolchain name if the user's GOTOOLCHAIN value allows that kind of toolchain switching. Go
// can then select a newer toolchain, which a future Kubernetes release may need (https://go.dev/doc/toolchain#select).
func withToolchainSwitchMode(toolchain, setting string) string {
	for _, mode := range []string{"auto", "path"} {
		if setting == mode || strings.HasSuffix(setting, "+"+mode) {
			return toolchain + "+" + mode
		}
	}
	return toolchain
}

// getenv returns the output of "go env NAME". GOVERSION is the version of the toolchain that Go selects in g.dir.
func (g *goTool) getenv(ctx context.Context, name string) (string, error) {
	out, err := g.run(ctx, nil, "env", name)
	return strings.TrimSpace(string(out)), err
}
