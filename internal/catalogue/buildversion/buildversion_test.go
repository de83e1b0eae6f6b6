package buildversion

import (
	"runtime/debug"
	"testing"

	"github.com/service-conformance/conformance/internal/catalogue/publications"
)

func TestEveryBuildHasAVersion(t *testing.T) {
	const commit = "0123456789abcdef0123456789abcdef01234567 86400 "
	own := func(version string) *debug.BuildInfo {
		return &debug.BuildInfo{Main: debug.Module{Path: modulePath, Version: version}}
	}
	imported := func(replace *debug.Module) *debug.BuildInfo {
		return &debug.BuildInfo{Main: debug.Module{Path: "example.com/proxy", Version: "v1.9.9"}, Deps: []*debug.Module{{Path: modulePath, Version: "v1.2.3", Replace: replace}}}
	}
	unknown := "v0.0.0+catalogue." + publications.Digest()[7:19]
	for name, c := range map[string]struct {
		info           *debug.BuildInfo
		archived, want string
	}{
		"go install":          {own("v1.2.3"), "", "v1.2.3"},
		"library":             {imported(nil), "", "v1.2.3"},
		"replaced library":    {imported(&debug.Module{Version: "(devel)"}), "", unknown},
		"archive of a tag":    {own("(devel)"), commit + "v1.2.3-rc.1", "v1.2.3-rc.1"},
		"archive after a tag": {own("(devel)"), commit + "v1.2.3-14-g0123456", "v1.2.4-0.19700102000000-0123456789ab"},
		"archive without tag": {own("(devel)"), commit, "v0.0.0-19700102000000-0123456789ab"},
		"-buildvcs=false":     {own("(devel)"), "$Format:%H %ct$", unknown},
		"no build info":       {nil, "", unknown},
	} {
		if got := versionOfBuild(c.info, c.archived); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
