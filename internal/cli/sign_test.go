package cli

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"aead.dev/minisign"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

func generateKeyPair(t *testing.T) (secret, public string) {
	t.Helper()
	p, s, err := minisign.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	text, err := s.MarshalText()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	publicText, err := p.MarshalText()
	if err != nil {
		t.Fatal(err)
	}
	secret, public = filepath.Join(dir, "minisign.key"), filepath.Join(dir, "minisign.pub")
	for path, data := range map[string][]byte{secret: text, public: publicText} {
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return secret, public
}

func certifyAndSign(t *testing.T, env []string, secret string) (bundleDir, stderr string, code int) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "implementation.yaml"), []byte(testSubmitterYAML+"suites: [apischema]\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	_, stderr, code = runConformanceWithEnv(t, dir, env, "certify", "--implementation", "implementation.yaml", "--out", "b", "--sign", secret)
	return filepath.Join(dir, "b"), stderr, code
}

func TestASignedBundleIsVerifiedByItsKeyAlone(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	secret, public := generateKeyPair(t)
	_, other := generateKeyPair(t)
	dir, stderr, code := certifyAndSign(t, nil, secret)
	if code != report.ExitConformant {
		t.Fatalf("exit code %d: %s", code, stderr)
	}
	files, err := bundle.Open(dir + ".tar.gz")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{bundle.ManifestFile, report.JSONFile} {
		if strings.Contains(string(files[name]), filepath.Base(secret)) {
			t.Errorf("%s tells where the key is", name)
		}
	}
	verify := func(args ...string) (string, int) {
		stdout, stderr, code := runConformance(t, t.TempDir(), append([]string{"report", "verify"}, args...)...)
		return stdout + stderr, code
	}
	if outputText, code := verify(dir+".tar.gz", "--key", public); code != report.ExitConformant || !strings.Contains(outputText, "signed with the key") {
		t.Errorf("exit code %d: %s", code, outputText)
	}
	if outputText, code := verify(dir); code != report.ExitConformant || !strings.Contains(outputText, "verify the signature with --key") {
		t.Errorf("without a key: exit code %d: %s", code, outputText)
	}
	if outputText, code := verify(dir, "--key", other); code != report.ExitNonConformant || !strings.Contains(outputText, "the signature does not match this key") {
		t.Errorf("with another key: exit code %d: %s", code, outputText)
	}
	if outputText, code := verify(makeBundle(t, "unsigned", smallClaimYAML), "--key", public); code != report.ExitNonConformant || !strings.Contains(outputText, "it is not signed") {
		t.Errorf("unsigned: exit code %d: %s", code, outputText)
	}
	if outputText, code := verify(dir, "--key", secret); code != report.ExitUsage || !strings.Contains(outputText, "read the public key") {
		t.Errorf("a secret key for a public one: exit code %d: %s", code, outputText)
	}
	if _, stderr, code := runConformance(t, t.TempDir(), "report", "render", dir); code != report.ExitUsage || !strings.Contains(stderr, "--to") {
		t.Errorf("render into it: exit code %d: %s", code, stderr)
	}
	// Changing a file and its digest invalidates the signature.
	if err := os.WriteFile(filepath.Join(dir, bundle.LogFile), []byte("all was well"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := bundle.Sum(dir); err != nil {
		t.Fatal(err)
	}
	if outputText, code := verify(dir, "--key", public); code != report.ExitNonConformant || !strings.Contains(outputText, "and these checksums") {
		t.Errorf("changed: exit code %d: %s", code, outputText)
	}
}

func TestAKeyThatCannotBeUsedIsToldBeforeTheRun(t *testing.T) {
	t.Parallel()
	plain, public := generateKeyPair(t)
	encrypted, err := filepath.Abs("testdata/encrypted.key") // use a stored key, because decrypting a key from minisign.EncryptKey takes seconds and 1 GiB
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		env      []string
		secret   string
		wantText string
	}{
		"no password":    {nil, encrypted, "put its password into " + passwordEnvVar},
		"wrong password": {[]string{passwordEnvVar + "=shut"}, encrypted, "decrypt the key"},
		"no file":        {nil, plain + ".gone", "read the key"},
		"no secret key":  {nil, public, "not a minisign secret key"},
		"not a key":      {nil, "implementation.yaml", "not a minisign secret key"},
	} {
		dir, stderr, code := certifyAndSign(t, c.env, c.secret)
		if code != report.ExitUsage || !strings.Contains(stderr, c.wantText) {
			t.Errorf("%s: exit code %d: %s", name, code, stderr)
		}
		if _, err := os.Stat(dir); err == nil {
			t.Errorf("%s: there is a bundle", name)
		}
	}
	if dir, stderr, code := certifyAndSign(t, []string{passwordEnvVar + "=open"}, encrypted); code != report.ExitConformant || !bundle.IsSigned(dir) {
		t.Errorf("the right password: exit code %d: %s", code, stderr)
	}
}
