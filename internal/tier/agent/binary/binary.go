// Package binary provides a static Linux binary of the agent, however this program was installed.
package binary

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/service-conformance/conformance"
	"github.com/service-conformance/conformance/internal/tier/agent/embedded"
	"github.com/service-conformance/conformance/internal/tier/agent/image"
	"github.com/service-conformance/conformance/internal/util/wholefile"
)

// Get returns the path of an agent for linux/arch: the embedded agent, this program if it is a static binary for that platform, or an agent compiled
// from the embedded source. It may write to dir, and reports a compilation to out.
func Get(ctx context.Context, dir, arch string, out io.Writer) (string, error) {
	if path, err := embedded.Write(dir, arch); !errors.Is(err, embedded.ErrNone) {
		return path, err
	}
	if self, ok := currentExecutable(arch); ok {
		return self, nil
	}
	return Compile(ctx, dir, arch, out)
}

// Smallest returns the path of an agent binary, as Get does, but prefers a small binary, because every pod gets a copy. It falls back to the
// running program, which is several times larger, only if compiling fails.
func Smallest(ctx context.Context, dir, arch string, out io.Writer) (string, error) {
	if path, err := embedded.Write(dir, arch); !errors.Is(err, embedded.ErrNone) {
		return path, err
	}
	path, err := Compile(ctx, dir, arch, out)
	if self, ok := currentExecutable(arch); ok && err != nil && ctx.Err() == nil {
		return self, nil
	}
	return path, err
}

// currentExecutable returns the path of this program, and whether it can be the agent on linux/arch.
func currentExecutable(arch string) (string, bool) {
	self, err := os.Executable()
	return self, err == nil && arch == runtime.GOARCH && image.Fits(self) == nil
}

// Compile builds the agent for linux/arch with the installed Go toolchain, or returns the cached result of an earlier call.
func Compile(ctx context.Context, dir, arch string, out io.Writer) (string, error) {
	path, err := compile(ctx, conformance.AgentSource, dir, arch, out)
	if err != nil {
		return "", fmt.Errorf("traffic checks need an agent for linux/%s; this binary does not include one, and compiling it failed: %w. "+
			"Put a working Go toolchain in PATH, or use a release archive or `make build`, which include the agent", arch, err)
	}
	return path, nil
}

func compile(ctx context.Context, source fs.FS, dir, arch string, out io.Writer) (string, error) {
	cached, cacheErr := cachePath(source, arch)
	if cacheErr == nil && image.Fits(cached) == nil {
		return cached, nil
	}
	tool, err := exec.LookPath("go")
	if err != nil {
		return "", err
	}
	module := filepath.Join(dir, "agent-source-"+arch)
	if err := os.CopyFS(module, source); err != nil {
		return "", err
	}
	fmt.Fprintf(out, "compiling the agent for linux/%s (first run only)\n", arch)
	cmd := exec.CommandContext(ctx, tool, "build", "-ldflags=-s -w", "-o", "agent", "./cmd/conformance-agent")
	cmd.Dir, cmd.WaitDelay = module, 5*time.Second
	// Override the user's GOFLAGS, because flags such as -mod=vendor or -buildmode=pie would break this build.
	cmd.Env = append(cmd.Environ(), "GOOS=linux", "GOARCH="+arch, "CGO_ENABLED=0", "GOWORK=off", "GO111MODULE=on", "GOFLAGS=-buildvcs=false")
	if output, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build: %w: %s", err, strings.TrimSpace(string(output)))
	}
	path := filepath.Join(module, "agent")
	if data, err := os.ReadFile(path); err == nil && cacheErr == nil && os.MkdirAll(filepath.Dir(cached), 0o755) == nil {
		_ = wholefile.Write(cached, data, 0o755) // without a cache, the next run compiles again
	}
	return path, image.Fits(path)
}

// cachePath returns the path at which the agent that is built from the given source is cached.
func cachePath(source fs.FS, arch string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	digest := sha256.New()
	err = fs.WalkDir(source, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := fs.ReadFile(source, path)
		fmt.Fprintf(digest, "%q %x\n", path, sha256.Sum256(data))
		return err
	})
	return filepath.Join(cache, "conformance", "agent", fmt.Sprintf("linux-%s-%x", arch, digest.Sum(nil)[:12])), err
}
