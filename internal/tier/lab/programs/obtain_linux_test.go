package programs

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/service-conformance/conformance/internal/testutil/fakes"
	"github.com/service-conformance/conformance/internal/tier/lab/isolation"
)

// obtain calls Obtain with the mirror as the download source, and also returns the messages for the user.
func (m *mirror) obtain(t *testing.T, cache string, components []Component, within time.Duration) (*Binaries, string, error) {
	t.Helper()
	var said strings.Builder
	o := BuildOptions{CacheDir: cache, Components: components, Say: func(line string) { said.WriteString(line + "\n") }}
	b, err := Obtain(t.Context(), o, DownloadOptions{Sources: m.options(t, cache).Sources, checksumTimeout: within})
	return b, said.String(), err
}

// builtComponents returns the components that the recorded go commands built.
func builtComponents(calls []string) (components []Component) {
	for _, c := range append(slices.Clone(releasedComponents), ServiceController) {
		if slices.ContainsFunc(calls, func(call string) bool {
			return strings.HasPrefix(call, "build ") && strings.Contains(call+" ", "/"+string(c)+" ")
		}) {
			components = append(components, c)
		}
	}
	return components
}

func TestObtainBuildsOnlyWhatHasNoReleaseBinary(t *testing.T) {
	m, cache, calls := startMirror(t), t.TempDir(), fakeToolchain(t)
	delete(m.files, releasePathOf(CoreDNS)+".sha256")
	for range 2 { // the second iteration uses the cache
		b, said, err := m.obtain(t, cache, dataPlaneComponents, 0)
		if err != nil || !HasServiceController(b) || CoreDNSIn(b) == "" || strings.Contains(said, "warning") {
			t.Fatalf("binaries %+v, error %v\n%s", b, err, said)
		}
	}
	if got := builtComponents(calls()); !slices.Equal(got, []Component{CoreDNS, ServiceController}) || m.requestCount("kube-apiserver") != 1 {
		t.Errorf("compiled %v, downloaded kube-apiserver %d times", got, m.requestCount("kube-apiserver"))
	}
}

func TestObtainDownloadsOnlyWhatIsNeeded(t *testing.T) {
	m, calls := startMirror(t), fakeToolchain(t)
	_, _, err := m.obtain(t, t.TempDir(), ControlPlaneComponents, 0)
	if err != nil || m.requestCount("kube-proxy") > 0 || builds(calls()) > 0 {
		t.Errorf("error %v, requests %q, calls of go %q", err, m.requests, calls())
	}
}

func TestObtainBuildsIfTheDownloadFails(t *testing.T) {
	for name, c := range map[string]struct {
		spoil  func(m *mirror)
		within time.Duration
		want   string
	}{
		"no binaries":    {func(m *mirror) { delete(m.files, releasePathOf(APIServer)+".sha256") }, 0, "was not found on the server"},
		"wrong checksum": {func(m *mirror) { m.files[releasePathOf(APIServer)] = fakeBinary("other") }, 0, "checksum mismatch"},
		"closed port":    {func(m *mirror) { m.Close() }, 50 * time.Millisecond, "no response within 50ms"},
		"silent host": {func(m *mirror) {
			m.intercept = func(_ http.ResponseWriter, r *http.Request) bool { <-r.Context().Done(); return true }
		}, 50 * time.Millisecond, "no response within 50ms"},
	} {
		t.Run(name, func(t *testing.T) {
			m, calls := startMirror(t), fakeToolchain(t)
			c.spoil(m)
			_, said, err := m.obtain(t, t.TempDir(), ControlPlaneComponents, c.within)
			if got := builtComponents(calls()); err != nil || !strings.Contains(said, c.want) || !slices.Equal(got, []Component{Etcd, APIServer}) {
				t.Errorf("compiled %v, error %v\n%s", got, err, said)
			}
		})
	}
}

func TestObtainWithoutGoSaysWhichChecksAreLost(t *testing.T) {
	m, cache := startMirror(t), t.TempDir()
	t.Setenv("PATH", t.TempDir())
	b, said, err := m.obtain(t, cache, dataPlaneComponents, 0)
	if err != nil || HasServiceController(b) || !strings.Contains(said, "load balancer provisioning") || !strings.Contains(said, "go is not in PATH") || strings.Contains(said, "proxy-dns") {
		t.Fatalf("binaries %+v, error %v\n%s", b, err, said)
	}

	// When the lab re-executes itself in new namespaces, Obtain must neither retry the build nor repeat the warning.
	t.Setenv(isolation.Variable, "1")
	calls := fakeToolchain(t)
	if _, said, err = m.obtain(t, cache, dataPlaneComponents, 0); err != nil || said != "" || builds(calls()) > 0 {
		t.Errorf("isolated: error %v, calls of go %q\n%s", err, calls(), said)
	}
}

func TestSourcesFromEnvironment(t *testing.T) {
	for value, want := range map[string]string{
		"": "dl.k8s.io github.com", "https://a.example": "a.example a.example", "github.com=https://b.example": "dl.k8s.io b.example",
		"dl.k8s.io=https://a.example, github.com=https://b.example": "a.example b.example",
	} {
		t.Setenv(SourcesVariable, value)
		s, err := SourcesFromEnvironment()
		fakes.Must(t, err)
		if got := s.Kubernetes.Host + " " + s.GitHub.Host; got != want {
			t.Errorf("%q: hosts %s, want %s", value, got, want)
		}
	}
	t.Setenv(SourcesVariable, "off")
	if s, err := SourcesFromEnvironment(); err != nil || s != (Sources{}) {
		t.Errorf("off: %+v, error %v", s, err)
	}
	t.Setenv(SourcesVariable, "never")
	if _, err := SourcesFromEnvironment(); err == nil || !strings.Contains(err.Error(), `"off"`) {
		t.Errorf("never: error %v", err)
	}
}
