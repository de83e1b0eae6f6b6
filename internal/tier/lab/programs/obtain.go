package programs

import (
	"cmp"
	"context"
	"debug/buildinfo"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/service-conformance/conformance/internal/tier/lab/isolation"
)

// DownloadOptions configures where Obtain gets release binaries. The zero value downloads nothing.
type DownloadOptions struct {
	Sources Sources
	// Progress is passed on as FetchOptions.Progress.
	Progress func(done, total int64)
	// checksumTimeout, if not zero, overrides defaultChecksumTimeout. Tests set it.
	checksumTimeout time.Duration
}

// defaultChecksumTimeout is how long to wait for the checksums before building instead of downloading.
const defaultChecksumTimeout = 10 * time.Second

// Obtain returns the binaries of o.Components. It downloads those that are not cached and have a release binary, and
// builds the rest. If the download fails, it builds everything that is missing.
func Obtain(ctx context.Context, o BuildOptions, d DownloadOptions) (*Binaries, error) {
	v, err := o.complete()
	if err != nil {
		return nil, err
	}
	if d.Sources == (Sources{}) || runtime.GOOS != "linux" || isolation.Isolated() {
		return CachedOrBuilt(ctx, o)
	}
	if b, err := lookUpCache(o.CacheDir, v, o.Components); err == nil {
		return b, nil
	}
	_, err = Fetch(ctx, FetchOptions{
		Version: o.Version, CacheDir: o.CacheDir, Components: o.Components, Sources: d.Sources,
		AnswerWithin: cmp.Or(d.checksumTimeout, defaultChecksumTimeout), Say: o.Say, Progress: d.Progress,
	})
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if err != nil {
		o.Say(fmt.Sprintf("warning: building the lab's binaries because the download failed: %v", err))
	}
	return CachedOrBuilt(ctx, o)
}

// checksByOptionalComponent maps each optional component to a description of the checks that need it.
var checksByOptionalComponent = map[Component]string{
	CoreDNS:           "the cluster DNS checks (proxy-dns-*)",
	ServiceController: "the checks of load balancer provisioning and cleanup",
}

// CachedOrBuilt returns the binaries of o.Components, and builds those that are not cached. If only optional components
// fail to build, it returns the others, and warns which checks will not run.
func CachedOrBuilt(ctx context.Context, o BuildOptions) (*Binaries, error) {
	v, err := o.complete()
	if err != nil {
		return nil, err
	}
	if isolation.Isolated() { // an isolated process has no internet access, and its parent has already tried to build
		if b, err := lookUpRequired(o.CacheDir, v, o.Components); err == nil {
			return b, nil
		}
	}
	b, cause := Build(ctx, o)
	if cause == nil || ctx.Err() != nil {
		return b, cause
	}
	if b, err = lookUpRequired(o.CacheDir, v, o.Components); err != nil {
		return nil, cause
	}
	for _, c := range b.lacking {
		o.Say(fmt.Sprintf("warning: %s will not run, because %s could not be built: %v", checksByOptionalComponent[c], c, cause))
	}
	return b, nil
}

// InFolder returns the binaries in the user's directory dir. It verifies that the API server and etcd run, and that the API server has wantVersion, if that is set.
func InFolder(ctx context.Context, dir, wantVersion string, components []Component, servers ServerOptions) (Version, *Binaries, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return Version{}, nil, err
	}
	b := &Binaries{Dir: dir, Servers: servers}
	var missing []string
	for _, c := range components {
		if info, err := os.Stat(b.Path(c)); err != nil || !info.Mode().IsRegular() {
			missing = append(missing, binaryName(c))
		}
	}
	if len(missing) > 0 {
		return Version{}, nil, fmt.Errorf("directory %s does not contain %s: add it, or omit --kubernetes-bin-dir to build all binaries", dir, strings.Join(missing, ", nor "))
	}
	v, err := b.ServedVersion(ctx, wantVersion)
	if err != nil {
		return Version{}, nil, err
	}
	if servers.EtcdCommand != "" {
		return v, b, nil
	}
	if b.EtcdVersion, err = reportedEtcdVersion(ctx, b.Path(Etcd)); err != nil {
		return Version{}, nil, err
	}
	if info, err := buildinfo.ReadFile(b.Path(APIServer)); err == nil && servers.APIServerCommand == "" {
		b.GoVersion = info.GoVersion
	}
	return v, b, nil
}
