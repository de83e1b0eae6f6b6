package bundle

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/util/owned"
	"github.com/service-conformance/conformance/internal/util/wholefile"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

// The names of the files that a bundle holds besides the report files.
const (
	ImplementationFile = "implementation.yaml"
	ManifestFile       = "bundle.yaml"
	LogFile            = "run.log"
)

// Manifest is bundle.yaml. It records how the bundle was made, and how to repeat the run.
type Manifest struct {
	SchemaVersion int       `json:"schemaVersion"`
	Created       time.Time `json:"created"`
	// Suite is the program's version, Program is the SHA-256 digest of its binary, and Catalogue is the digest of the requirements.
	Suite     string `json:"suite"`
	Program   string `json:"program"`
	Catalogue string `json:"catalogue"`
	// Reproduce is the command that makes the bundle again.
	Reproduce string `json:"reproduce"`
}

// Command returns Reproduce without --resume, which earlier releases recorded although a new directory has nothing to resume.
func (m *Manifest) Command() string {
	return strings.Join(slices.DeleteFunc(strings.Split(m.Reproduce, " "), func(word string) bool { return word == "--resume" }), " ")
}

// manifestVersion is incremented when a field of the manifest changes its meaning or is removed.
const manifestVersion = 1

// Seal turns a directory with the report files, the implementation file and logs into a bundle. It adds the manifest, the
// checksums and, if key is not nil, their signature. It writes the archive next to the directory and returns its path. It
// removes the saved files of the previous run.
func Seal(dir string, m Manifest, key *Key) (archive string, err error) {
	m.SchemaVersion = manifestVersion
	text, err := yaml.Marshal(m)
	if err != nil {
		return "", err
	}
	if err := owned.Reports.Update(dir, func(d *owned.Dir) error { return d.Remove(d.Files(report.PreviousFolder + "/")...) }); err != nil {
		return "", fmt.Errorf("seal bundle: %w", err)
	}
	if err := wholefile.Write(filepath.Join(dir, ManifestFile), text, 0o644); err != nil {
		return "", fmt.Errorf("seal bundle: %w", err)
	}
	if err := Sum(dir); err != nil {
		return "", err
	}
	if key != nil {
		if err := key.Sign(dir); err != nil {
			return "", err
		}
	}
	files, err := readDirectory(dir)
	if err != nil {
		return "", err
	}
	name := filepath.Base(filepath.Clean(dir))
	data, err := files.archive(name)
	if err != nil {
		return "", fmt.Errorf("seal bundle: %w", err)
	}
	archive = filepath.Join(filepath.Dir(filepath.Clean(dir)), name+".tar.gz")
	if err := owned.Bundle.Write(archive, data); err != nil {
		return "", fmt.Errorf("seal bundle: %w", err)
	}
	return archive, nil
}

// Manifest reads bundle.yaml.
func (f Files) Manifest() (*Manifest, error) {
	m := &Manifest{}
	if err := yamlfile.Unmarshal(ManifestFile, f[ManifestFile], m); err != nil {
		return nil, err
	}
	if m.SchemaVersion != manifestVersion {
		return nil, fmt.Errorf("%s has schema version %d, but this binary reads %d", ManifestFile, m.SchemaVersion, manifestVersion)
	}
	return m, nil
}

// Sum rewrites the checksum file of a directory.
func Sum(dir string) error {
	if err := owned.Forget(dir); err != nil {
		return fmt.Errorf("write digests: %w", err)
	}
	files, err := readDirectory(dir)
	if err == nil {
		err = wholefile.Write(filepath.Join(dir, SumsFile), files.checksumFileContent(), 0o644)
	}
	if err != nil {
		return fmt.Errorf("write digests: %w", err)
	}
	return nil
}

// Is reports whether dir is a bundle directory.
func Is(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, SumsFile))
	_, noManifest := os.Stat(filepath.Join(dir, ManifestFile)) // require the manifest too, because other tools also write SHA256SUMS
	return !errors.Is(errors.Join(err, noManifest), fs.ErrNotExist)
}

// Claim holds what the vendor states in implementation.yaml. The bundle's report must agree with it.
type Claim struct {
	Submitter    report.Submitter
	Suites       []string
	Features     []string
	Profiles     []string
	Declarations map[string]string
	// ControlPlane and DataPlane are empty unless the file names them.
	ControlPlane, DataPlane candidate.Implementation
	LoadBalancer            candidate.LoadBalancerSettings
}

// Suite holds what Verify needs to know about this binary and its checks.
type Suite struct {
	// Program is the SHA-256 digest of this binary, as in Manifest.
	Program string
	// ReadClaim reads an implementation file.
	ReadClaim func(data []byte) (Claim, error)
}

// Unseal removes the manifest, checksums and signature from an unmodified bundle, which turns it back into a report directory.
func Unseal(dir string) error {
	files, err := readDirectory(dir)
	if err == nil {
		_, err = files.Report()
	}
	for _, name := range []string{ManifestFile, SumsFile, SignatureFile} {
		if err == nil && files[name] != nil {
			err = os.Remove(filepath.Join(dir, name))
		}
	}
	return err
}
