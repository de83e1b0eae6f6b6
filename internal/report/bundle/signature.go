package bundle

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"aead.dev/minisign"

	"github.com/service-conformance/conformance/internal/util/wholefile"
)

// SignatureFile holds the minisign signature of SumsFile, which covers every other file.
const SignatureFile = SumsFile + ".minisig"

// Key signs bundles.
type Key struct{ private minisign.PrivateKey }

// ReadKey reads a minisign secret key. It calls password only if the key is encrypted.
func ReadKey(path string, password func() (string, error)) (*Key, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("read the key: %w", err)
	}
	if !minisign.IsEncrypted(text) {
		k := &Key{}
		if err := k.private.UnmarshalText(text); err != nil {
			return nil, fmt.Errorf("%s is not a minisign secret key: %w", path, err)
		}
		return k, nil
	}
	secret, err := password()
	if err != nil {
		return nil, err
	}
	private, err := minisign.DecryptKey(secret, text)
	if err != nil {
		return nil, fmt.Errorf("decrypt the key %s: %w", path, err)
	}
	return &Key{private}, nil
}

// Sign signs the checksum file of a directory.
func (k *Key) Sign(dir string) error {
	sums, err := os.ReadFile(filepath.Join(dir, SumsFile))
	if err == nil {
		err = wholefile.Write(filepath.Join(dir, SignatureFile), minisign.Sign(k.private, sums), 0o644)
	}
	if err != nil {
		return fmt.Errorf("sign bundle: %w", err)
	}
	return nil
}

// IsSigned reports whether the bundle in dir has a signature file.
func IsSigned(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, SignatureFile))
	return !errors.Is(err, fs.ErrNotExist)
}

// PublicKey verifies signatures.
type PublicKey struct{ public minisign.PublicKey }

// ReadPublicKey reads a minisign public key.
func ReadPublicKey(path string) (*PublicKey, error) {
	public, err := minisign.PublicKeyFromFile(path)
	if err != nil {
		return nil, fmt.Errorf("read the public key %s: %w", path, err)
	}
	return &PublicKey{public}, nil
}

// VerifySignature describes what is wrong with the signature. It returns "" if the signature is valid.
func (files Files) VerifySignature(key *PublicKey) (finding string) {
	signature, signed := files[SignatureFile]
	switch {
	case !signed:
		return "it is not signed"
	case !minisign.Verify(key.public, files[SumsFile], signature):
		return "the signature does not match this key and these checksums"
	}
	return ""
}
