package cli

import (
	"bytes"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
)

func TestReportCommandsReadEveryFormOfAReport(t *testing.T) {
	archive, err := filepath.Abs("../../reports/minimalproxy/devel/nftables/bundle.tar.gz")
	if err != nil {
		t.Fatal(err)
	}
	files, err := bundle.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	unpacked, plain := t.TempDir(), t.TempDir()
	writeBundle(t, unpacked, files)
	writeBundle(t, plain, bundle.Files{report.JSONFile: files[report.JSONFile]})
	for path, verifyCode := range map[string]int{archive: 0, unpacked: 0, plain: report.ExitUnknown, filepath.Join(plain, report.JSONFile): report.ExitUnknown} {
		for _, args := range [][]string{
			{"verify", path}, {"badge", path}, {"diff", path, archive, "--require-complete"}, {"coverage", "a=" + path}, {"matrix", path, archive},
			{"defect", path, "proxy-no-endpoints-refused"}, {"render", path, "--format", "md, yaml", "--to", t.TempDir()},
		} {
			var out bytes.Buffer
			root := newRoot()
			root.SetOut(&out)
			root.SetArgs(append([]string{"report"}, args...))
			err := root.Execute()
			ok := err == nil
			if args[0] == "verify" && verifyCode != 0 {
				exit, is := errors.AsType[*exitError](err)
				ok = is && exit.code == verifyCode && strings.Contains(out.String(), "not a certificate")
			}
			if !ok || out.Len() == 0 {
				t.Errorf("%q: %v\n%s", args, err, &out)
			}
		}
	}
}

func TestAmbiguousClaimsAreRejectedButStoredBundlesStillOpen(t *testing.T) {
	for text, want := range map[string]string{"features: []": "f:6: features is an empty list", "---\nfeatures: [SCTP]": "f:6: a second YAML document"} {
		if _, err := parseImplementation("f", []byte(testSubmitterYAML+text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
		if claim, err := parseBundleClaim([]byte(testSubmitterYAML + text)); err != nil || claim.Features != nil || claim.Submitter.Project != "reference" {
			t.Errorf("%q in a bundle: %+v, %v", text, claim, err)
		}
	}
}
