package programs

import (
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/testutil/fakes"
)

func TestBuildSelectsThePinnedToolchainIfGoIsTooOld(t *testing.T) {
	for _, c := range []struct {
		release, setting, wantGo, wantCoreDNS string
		notices                               int
	}{
		{"v1.37.1", "local", "go1.26.8", "v1.14.6", 0},
		{"v1.38.0-rc.0", "local", "go1.27.3", "v1.15.0", 1},
		{"v1.38.0-rc.0", "go1.27.1", "go1.27.1", "v1.15.0", 0},
	} {
		fakeToolchain(t)
		t.Setenv("GOTOOLCHAIN", c.setting)
		t.Setenv("FAKE_VERSION", c.release)
		var said []string
		b, err := Build(t.Context(), BuildOptions{
			Version: c.release, CacheDir: t.TempDir(), Components: []Component{APIServer, CoreDNS}, Say: func(line string) { said = append(said, line) },
		})
		fakes.Must(t, err)
		if b.GoVersion != c.wantGo || CoreDNSIn(b) != c.wantCoreDNS || strings.Count(strings.Join(said, "\n"), "with "+c.wantGo) != c.notices {
			t.Errorf("%s with GOTOOLCHAIN=%s: built %+v, and said %q", c.release, c.setting, b, said)
		}
	}
}

func TestOlderGo(t *testing.T) {
	for installed, want := range map[string]bool{
		"go1.26.8": true, "go1.26.8 X:boringcrypto": true, "go1.9": true, "go1.27.0": false, "go1.28rc1": false, "devel go1.28-abcdef": false,
	} {
		if got := isOlderGoMinor(installed, "go1.27.3"); got != want {
			t.Errorf("%s: got %t", installed, got)
		}
	}
}

func TestPinnedToolchainKeepsTheSwitchMode(t *testing.T) {
	for setting, want := range map[string]string{"local": "", "go1.26.8": "", "auto": "+auto", "go1.26.8+auto": "+auto", "path": "+path"} {
		if got := withToolchainSwitchMode("go1.27.3", setting); got != "go1.27.3"+want {
			t.Errorf("%s: got %s", setting, got)
		}
	}
}
