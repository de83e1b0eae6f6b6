// Package bundle verifies the bundles that `conformance certify` writes.
package bundle

import (
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
)

type (
	// Files are the contents of a bundle.
	Files = bundle.Files
	// Suite tells Verify how to read the bundle's implementation file.
	Suite = bundle.Suite
	// Claim is what an implementation file claims.
	Claim = bundle.Claim
	// PublicKey is the argument of Files.VerifySignature.
	PublicKey = bundle.PublicKey
)

// Open reads a directory or a .tar.gz archive.
func Open(name string) (Files, error) { return bundle.Open(name) }

// ReadPublicKey reads a minisign public key.
func ReadPublicKey(path string) (*PublicKey, error) { return bundle.ReadPublicKey(path) }

// Verify returns the bundle's report, or nil if it is unreadable, and one finding for each problem. A non-conformant implementation can
// have a valid bundle. The notes list what could not be confirmed.
func Verify(files Files, suite Suite) (r *report.Report, findings, notes []string) {
	return bundle.Verify(files, suite)
}
