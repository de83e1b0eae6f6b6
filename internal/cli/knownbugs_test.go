package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAnEntryCoversOnlyTheEffectsOfItsOwnBug(t *testing.T) {
	t.Parallel()
	const (
		lostSessions = "{requirement: proxy-affinity-client-ip, when: {sessionAffinity: ClientIP}, observed: affinity-lost, reason: known}"
		nodePorts    = "{requirement: proxy-nodeport-reachable, from: pod, to: nodePort, observed: no-answer, reason: known}"
	)
	for name, c := range map[string]struct {
		entry, args string
		code        int
	}{
		"clients move both with and without a change": {lostSessions, "--fault affinity-of-all-clients-together --focus proxy-affinity-client-ip-11 --seed 5300", 0},
		"clients move only after a change":            {lostSessions, "--fault affinity-lost-on-change --focus proxy-affinity-client-ip-11 --seed 1", 1},
		"a node port fails in another check's set-up": {nodePorts, "--fault pod-node-port-around --focus proxy-service-removed-1 --seed 5600", 0},
		"the cluster IP fails in that set-up":         {nodePorts, "--fault cluster-ip-not-served --focus proxy-service-removed-1 --seed 5600", 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, "known.yaml"), []byte("format: 2\ndeviations: ["+c.entry+"]\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			stdout, stderr, code := runConformance(t, dir, append([]string{"run", "--expectations", "known.yaml"}, strings.Fields(c.args)...)...)
			if code != c.code {
				t.Errorf("exit code %d, want %d\n%s%s", code, c.code, stdout, stderr)
			}
		})
	}
}
