package kindcluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/tier/kindcluster/nodebinaries"
)

func TestANodeMustRunTheGivenBinary(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, nodebinaries.Proxy), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	given, err := nodebinaries.Find(dir)
	if err != nil {
		t.Fatal(err)
	}
	for want, commands := range map[string]map[string]string{
		"<nil>":                       {"pidof": "test $1 = -s && echo 12 || echo 12 7", "sha256sum": "test $1 = /proc/7/exe && echo " + strings.TrimPrefix(given[0].Digest, "sha256:") + " $1"}, // PID 7 is the proxy, and 12 is a child that has exited
		"runs a different kube-proxy": {"pidof": "echo 7", "sha256sum": "echo 1234 $1"},
		"is not running on node":      {"pidof": "exit 1"},
	} {
		installFakeNode(t, commands)
		if err := NewKind("x", "").verifyBinaries(t.Context(), given); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestAProcessOlderThanItsManifestIsNotTheCandidate(t *testing.T) {
	for ps, want := range map[string]bool{"echo ' 30'": false, "exit 1": false, "echo '  5'": true} {
		installFakeNode(t, map[string]string{"ss": "", "sed": "", "head": "", "grep": "echo 7", "ps": ps, "date": "echo 110", "stat": "echo 100"})
		all, err := NewKind("x", "").nodes()
		if err != nil {
			t.Fatal(err)
		}
		if err := (&staticPod{node: all[0], component: nodebinaries.APIServer}).checkRestarted(t.Context()); (err == nil) != want {
			t.Errorf("%s, ten seconds after the change: got %v", ps, err)
		}
	}
}
