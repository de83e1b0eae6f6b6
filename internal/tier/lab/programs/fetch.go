package programs

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"debug/buildinfo"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/service-conformance/conformance/internal/tier/lab/download"
	"github.com/service-conformance/conformance/internal/util/scratch"
)

// FetchOptions configure Fetch.
type FetchOptions struct {
	// Version is the Kubernetes version. Empty means DefaultVersion.
	Version string
	// EtcdVersion is the version of etcd. Empty means the cached version, or else the version that goes with the Kubernetes release.
	EtcdVersion string
	// CacheDir is where the programs are kept; empty means DefaultCacheDir.
	CacheDir string
	// Components lists the programs to download. Empty means all programs that have a release binary.
	Components []Component
	// Sources are the servers to download from. The zero value is an error.
	Sources Sources
	// AnswerWithin, if not zero, is the timeout for downloading the checksums. It limits the time lost on an unreachable server.
	AnswerWithin time.Duration
	// Sums holds the expected checksums of all files, keyed by path or file name. If it is nil, the checksums are downloaded too.
	Sums download.Sums
	// Say receives status messages. Progress receives the bytes downloaded and the total, which is 0 while it is unknown. They are never
	// called concurrently, and may be nil.
	Say      func(line string)
	Progress func(done, total int64)
}

// Fetched describes the binaries that are in the cache after Fetch.
type Fetched struct {
	*Binaries
	// New are the programs that this call downloaded.
	New []Component
	// Lacking maps each optional program that was not downloaded to the reason.
	Lacking map[Component]string
}

// partsFolder is the subdirectory of a version's cache directory that holds the downloads until all of them are complete.
const partsFolder = ".fetch"

// Fetch downloads the release binaries of a Kubernetes version that are missing from the cache or damaged. It installs no binary until all match
// their checksums. After a failure the next call resumes the downloads, except that a wrong checksum or version discards them. Processes
// that fetch or build the same version wait for each other.
func Fetch(ctx context.Context, o FetchOptions) (_ *Fetched, err error) {
	v, err := ParseVersion(o.Version)
	if err != nil {
		return nil, err
	}
	etcd := etcdVersionFor(v)
	if o.EtcdVersion != "" {
		if etcd, err = parseEtcdVersion(o.EtcdVersion); err != nil {
			return nil, err
		}
	}
	if runtime.GOOS != "linux" {
		return nil, errors.New("release binaries exist only for Linux; run `conformance lab build` instead")
	}
	if o.CacheDir == "" {
		if o.CacheDir, err = DefaultCacheDir(); err != nil {
			return nil, err
		}
	}
	if o.Sources == (Sources{}) {
		return nil, fmt.Errorf("downloads are disabled by %s=%s; unset it, or name a mirror with --from", SourcesVariable, downloadsOffValue)
	}
	f := newFetcher(o, v, etcd)
	l, err := scratch.LockFile(ctx, lockOf(o.CacheDir, v), func() {
		f.reportStatus("waiting for another process to fetch or build Kubernetes " + v.String())
	})
	if err != nil {
		return nil, err
	}
	defer l.Remove()
	if err := os.MkdirAll(f.partialDir(), 0o755); err != nil {
		return nil, err
	}
	defer f.removeEmptyDirs()
	got, err := f.run(ctx)
	mismatch, wrong := (*download.MismatchError)(nil), (*wrongFileError)(nil)
	if errors.As(err, &mismatch) || errors.As(err, &wrong) {
		return nil, errors.Join(err, os.RemoveAll(f.partialDir()))
	}
	return got, err
}

// wrongFileError means that a file matches its checksum, but is not the expected program or version.
type wrongFileError struct{ error }

func (e *wrongFileError) Unwrap() error { return e.error }

func lockOf(cacheDir string, v Version) string { return filepath.Join(cacheDir, v.String()+".lock") }

// fetcher holds the state of one call of Fetch.
type fetcher struct {
	options     FetchOptions
	version     Version
	etcdVersion string
	dir         string // this version's directory in the cache
	client      *download.Client

	mu sync.Mutex // serializes calls of Say and Progress
}

func newFetcher(o FetchOptions, v Version, etcd string) *fetcher {
	f := &fetcher{options: o, version: v, etcdVersion: etcd, dir: cacheFolder(o.CacheDir, v)}
	f.client = download.New(f.reportStatus)
	return f
}

func (f *fetcher) partialDir() string { return filepath.Join(f.dir, partsFolder) }

func (f *fetcher) reportStatus(line string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.options.Say != nil {
		f.options.Say(line)
	}
}

func (f *fetcher) removeEmptyDirs() {
	os.Remove(f.partialDir())
	os.Remove(f.dir)
	os.Remove(filepath.Dir(f.dir))
}

// run downloads the programs that are missing from the cache. The caller holds the lock on this version's cache.
func (f *fetcher) run(ctx context.Context) (*Fetched, error) {
	keep := cachedComponents(f.dir, f.version)
	m := manifest{Kubernetes: f.version.String(), Platform: platform()}
	if old, err := readManifest(f.dir, f.version); err == nil {
		m = *old
	}
	if f.options.EtcdVersion != "" && m.Etcd != f.etcdVersion {
		keep = slices.DeleteFunc(keep, func(c Component) bool { return c == Etcd })
	}
	missing := slices.DeleteFunc(releaseBinaries(f.options.Sources, f.version, f.etcdVersion, runtime.GOARCH), func(p releaseBinary) bool {
		return slices.Contains(keep, p.component) || len(f.options.Components) > 0 && !slices.Contains(f.options.Components, p.component)
	})
	got := &Fetched{Lacking: map[Component]string{}}
	if len(missing) > 0 {
		f.reportStatus("downloading " + f.namesAndVersions(missing))
		missing, sums, err := f.resolveChecksums(ctx, missing, got.Lacking)
		if err == nil {
			err = f.download(ctx, missing, sums)
		}
		if err == nil {
			got.New, err = f.install(ctx, &m, keep, missing, sums)
		}
		if err != nil {
			return nil, err
		}
		keep = append(keep, got.New...)
	}
	if !slices.Contains(keep, ServiceController) {
		got.Lacking[ServiceController] = "Kubernetes publishes it only as a library"
	}
	var err error
	got.Binaries, err = lookUpCache(f.options.CacheDir, f.version, keep)
	return got, err
}

// resolveChecksums returns the binaries that are available, and their checksums. It adds an optional binary without a checksum to skipReasons.
func (f *fetcher) resolveChecksums(ctx context.Context, all []releaseBinary, skipReasons map[Component]string) (available []releaseBinary, sums map[Component]string, err error) {
	texts := make([]string, len(all))
	errs := make([]error, len(all))
	if f.options.AnswerWithin > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, f.options.AnswerWithin, fmt.Errorf("no response within %s", f.options.AnswerWithin))
		defer cancel()
	}
	if f.options.Sums == nil {
		var requests sync.WaitGroup
		for i, p := range all {
			requests.Go(func() { texts[i], errs[i] = f.client.Text(ctx, p.baseURL.JoinPath(p.checksumPath)) })
		}
		requests.Wait()
	}
	sums = map[Component]string{}
	for i, p := range all {
		var sum string
		switch {
		case errs[i] != nil && p.optional && download.IsMissing(errs[i]):
			skipReasons[p.component] = errs[i].Error()
			continue
		case errs[i] != nil && download.IsMissing(errs[i]):
			known := ""
			if p.component != Etcd {
				known = "; the lab is known to work with " + strings.Join(SupportedVersions, ", ")
			}
			return nil, nil, fmt.Errorf("%s was not found on the server: %w%s", f.nameAndVersion(p.component), errs[i], known)
		case errs[i] != nil:
			return nil, nil, fmt.Errorf("fetch the checksum of %s from %s: %w", p.component, p.baseURL.Host, errs[i])
		case f.options.Sums != nil:
			sum = f.options.Sums.Of(p.file)
		default:
			listed, err := download.ParseSums(texts[i], path.Base(p.file))
			if err != nil {
				return nil, nil, fmt.Errorf("%s: %w", p.baseURL.JoinPath(p.checksumPath).Redacted(), err)
			}
			sum = listed.Of(p.file)
		}
		switch {
		case sum == "" && p.optional:
			skipReasons[p.component] = "no checksum is listed for " + path.Base(p.file)
			continue
		case sum == "":
			return nil, nil, fmt.Errorf("no checksum is listed for %s", p.file)
		}
		sums[p.component] = sum
		available = append(available, p)
	}
	return available, sums, nil
}

func (f *fetcher) nameAndVersion(c Component) string {
	switch c {
	case Etcd:
		return "etcd " + f.etcdVersion
	case CoreDNS:
		return "CoreDNS " + coreDNSFor(f.version)
	}
	return string(c) + " " + f.version.String()
}

func (f *fetcher) namesAndVersions(all []releaseBinary) string {
	titles := make([]string, len(all))
	for i, p := range all {
		titles[i] = f.nameAndVersion(p.component)
	}
	return strings.Join(titles, ", ")
}

// partialFilePath returns the path of an unfinished download. The path contains the checksum, so that different files never share a path.
func (f *fetcher) partialFilePath(p releaseBinary, sum string) string {
	return filepath.Join(f.partialDir(), string(p.component)+"-"+sum[:16])
}

const progressInterval = 200 * time.Millisecond

// download downloads all files concurrently. The first failure cancels the others.
func (f *fetcher) download(ctx context.Context, all []releaseBinary, sums map[Component]string) error {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	transfers := make([]download.Transfer, len(all))
	errs := make([]error, len(all))
	var transferred sync.WaitGroup
	for i, p := range all {
		transferred.Go(func() {
			errs[i] = f.client.Get(ctx, p.downloadURL(), sums[p.component], f.partialFilePath(p, sums[p.component]), &transfers[i])
			if errs[i] != nil {
				errs[i] = fmt.Errorf("fetch %s: %w", f.nameAndVersion(p.component), errs[i])
				end(errs[i])
			}
		})
	}
	done := make(chan bool)
	go func() {
		transferred.Wait()
		close(done)
	}()
	ticker := time.NewTicker(progressInterval)
	defer ticker.Stop()
	for finished := false; ; {
		select {
		case <-ticker.C:
		case <-done:
			finished = true
		}
		f.reportProgress(transfers)
		if finished {
			break
		}
	}
	for _, err := range errs {
		if mismatch := (*download.MismatchError)(nil); errors.As(err, &mismatch) {
			return err
		}
	}
	return context.Cause(ctx)
}

func (f *fetcher) reportProgress(transfers []download.Transfer) {
	if f.options.Progress == nil {
		return
	}
	var done, total int64
	known := true
	for i := range transfers {
		d, t := transfers[i].Bytes()
		done, total, known = done+d, total+t, known && t > 0
	}
	if !known {
		total = 0
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.options.Progress(done, total)
}

// install extracts the downloaded programs, verifies their versions, and moves them into the cache.
func (f *fetcher) install(ctx context.Context, m *manifest, keep []Component, all []releaseBinary, sums map[Component]string) (installed []Component, err error) {
	programs := map[Component]string{}
	for _, p := range all {
		program := f.partialFilePath(p, sums[p.component])
		if p.memberPath != "" {
			archive := program
			program = filepath.Join(f.partialDir(), binaryName(p.component))
			if err := extractFromArchive(archive, p.memberPath, program); err != nil {
				return nil, &wrongFileError{fmt.Errorf("%s: %w", p.downloadURL().Redacted(), err)}
			}
		}
		if err := os.Chmod(program, 0o755); err != nil {
			return nil, err
		}
		if err := f.checkProgramVersion(ctx, p.component, program); err != nil {
			if ctx.Err() != nil {
				return nil, context.Cause(ctx)
			}
			return nil, &wrongFileError{fmt.Errorf("%s: %w", p.downloadURL().Redacted(), err)}
		}
		programs[p.component] = program
	}
	if m.Fetched == nil {
		m.Fetched = map[Component]string{}
	}
	// The manifest is written last. Until then, other processes do not see the new programs, and wait for the lock.
	for _, p := range all {
		if err := os.Rename(programs[p.component], filepath.Join(f.dir, binaryName(p.component))); err != nil {
			return nil, err
		}
		installed = append(installed, p.component)
		m.Fetched[p.component] = (&url.URL{Scheme: p.baseURL.Scheme, Host: p.baseURL.Host, Path: p.downloadURL().Path}).String()
		switch p.component {
		case Etcd:
			m.Etcd = f.etcdVersion
		case CoreDNS:
			m.CoreDNS = coreDNSFor(f.version)
		case APIServer:
			m.Go = ""
			if info, err := buildinfo.ReadFile(filepath.Join(f.dir, binaryName(APIServer))); err == nil {
				m.Go = info.GoVersion
			}
		}
	}
	if err := writeManifest(f.dir, *m, append(slices.Clone(keep), installed...)); err != nil {
		return nil, err
	}
	return installed, os.RemoveAll(f.partialDir())
}

func (f *fetcher) checkProgramVersion(ctx context.Context, c Component, program string) error {
	want, got := f.version.String(), ""
	var err error
	switch c {
	case CoreDNS:
		return nil
	case Etcd:
		want = f.etcdVersion
		got, err = reportedEtcdVersion(ctx, program)
	default:
		got, err = reportedVersion(ctx, program)
	}
	if err == nil && got != want {
		err = fmt.Errorf("the binary reports version %s, expected %s", got, want)
	}
	return err
}

// extractFromArchive copies the file at memberPath out of a .tar.gz archive.
func extractFromArchive(archive, memberPath, to string) error {
	in, err := os.Open(archive)
	if err != nil {
		return err
	}
	defer in.Close()
	unzipped, err := gzip.NewReader(in)
	if err != nil {
		return fmt.Errorf("read the archive: %w", err)
	}
	for entries := tar.NewReader(unzipped); ; {
		entry, err := entries.Next()
		switch {
		case errors.Is(err, io.EOF):
			return fmt.Errorf("the archive has no file %s", memberPath)
		case err != nil:
			return fmt.Errorf("read the archive: %w", err)
		case path.Clean(entry.Name) != memberPath || entry.Typeflag != tar.TypeReg:
			continue
		}
		out, err := os.OpenFile(to, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o700)
		if err != nil {
			return err
		}
		_, err = io.Copy(out, io.LimitReader(entries, maxProgramBytes))
		return errors.Join(err, out.Close())
	}
}

// maxProgramBytes limits the size of an extracted program, so that a malicious archive cannot fill the disk.
const maxProgramBytes = 1 << 30
