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
	if !olderGo(installed, pinned) {
		return tool, nil
	}
	setting, err := tool.getenv(ctx, "GOTOOLCHAIN")
	if err != nil {
		return nil, err
	}
	say(fmt.Sprintf("note: building Kubernetes %s with %s, which Go may download, because %s is too old", v, pinned, installed))
	tool.env = append(tool.env, "GOTOOLCHAIN="+withSwitchMode(pinned, setting))
	return tool, nil
}

// olderGo reports whether the installed Go is of an older minor version. A development build counts as new enough.
func olderGo(installed, pinned string) bool {
	installed, _, _ = strings.Cut(installed, " ") // experiments follow the version
	return version.IsValid(installed) && version.Compare(version.Lang(installed), version.Lang(pinned)) < 0
}

// withSwitchMode keeps the part of a GOTOOLCHAIN setting that lets Go switch to a still newer toolchain, which a
// release newer than the supported ones may need (https://go.dev/doc/toolchain#select).
func withSwitchMode(toolchain, setting string) string {
	for _, mode := range []string{"auto", "path"} {
		if setting == mode || strings.HasSuffix(setting, "+"+mode) {
			return toolchain + "+" + mode
		}
	}
	return toolchain
}

// getenv returns a variable of "go env". GOVERSION is that of the toolchain that Go selects in the tool's directory.
func (g *goTool) getenv(ctx context.Context, name string) (string, error) {
	out, err := g.run(ctx, nil, "env", name)
	return strings.TrimSpace(string(out)), err
}
