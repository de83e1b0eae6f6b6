package kindcluster

import (
	"os/exec"
	"strings"
	"testing"
)

func TestAProxyThatStartsSlowlyIsNotMistakenForOneThatExited(t *testing.T) {
	// A copy of sleep stands in for kube-proxy. The fake setsid starts it late, and passes it only the test case's flag.
	const prepare = `mkdir bin
cp "$(command -v sleep)" kube-proxy
printf '#!/bin/sh\nsleep 0.2\nexec "$1" "$4"\n' >bin/setsid
chmod +x bin/setsid
`
	for _, test := range []struct{ name, flag, then, want string }{
		{"it runs", "60", "alive && echo running\n", "running"},
		{"it can be stopped at once", "60", stopProxyScript + "test -e /proc/$!/exe || echo stopped\n", "stopped"},
		{"it exits", "--no-such-flag", "wait; alive || cat proxy.log\n", "no-such-flag"},
	} {
		t.Run(test.name, func(t *testing.T) {
			script := prepare + startProxyScript([]string{test.flag}) + test.then + stopProxyScript
			cmd := exec.CommandContext(t.Context(), "sh", "-ec", strings.ReplaceAll(script, spareDir, `"$(pwd -P)"`))
			cmd.Dir = t.TempDir()
			if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), test.want) {
				t.Errorf("got %q, %v; want %q", out, err, test.want)
			}
		})
	}
}
