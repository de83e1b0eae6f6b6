package ownproxy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/testutil/fakes"
	"github.com/service-conformance/conformance/internal/tier/lab/process"
)

// The scripts must tolerate three races with the proxy: a virtual server vanishes after it was listed, an entry is listed twice, or an earlier
// run of the script has already made the change.
func TestMeddlingPassesOverWhatTheProxyRemovesMeanwhile(t *testing.T) {
	// This script is a fake ipvsadm. The entries for 10.96.0.2 vanish once they are listed, and changes to 10.96.0.3 fail. If a change to
	// 10.96.0.4 is already in place, the fake reports an error and then reverts that change.
	const program = `#!/bin/sh
cd "$(dirname "$0")" || exit 1
without() { grep -v -F -e "$1" list >left; mv left list; }
undo() {
	case $1,$3 in
	-a,10.96.0.4:*) without "-a $2 $3 -r $5 " ;;
	-d,10.96.0.4:*) echo "-a $2 $3 -r $5 -m -w 1" >>list ;;
	esac
}
case $1 in
-Sn) cat list; without 10.96.0.2; exit ;;
esac
echo "$@" >>tried
case $3 in 10.96.0.3:*) echo broken >&2; exit 1 ;; esac
grep -q -F -e "-A $2 $3 " list || { echo Service not defined >&2; exit 255; }
case $1 in
-a)
	! grep -q -F -e "-a $2 $3 -r $5 " list || { undo "$@"; echo Destination already exists >&2; exit 1; }
	echo "-a $2 $3 -r $5 -m -w 100" >>list
	;;
-d)
	grep -q -F -e "-a $2 $3 -r $5 " list || { undo "$@"; echo No such destination >&2; exit 255; }
	without "-a $2 $3 -r $5 "
	;;
esac
`
	server := func(address string) string {
		return "-A -t " + address + ":443 -s rr\n-a -t " + address + ":443 -r 10.244.1.2:6443 -m -w 1\n"
	}
	for name, script := range map[string]string{"add": addRealServerScript, "drop": dropRealServersScript} {
		for _, c := range []struct {
			what  string
			list  string
			fails bool
		}{
			{"one goes meanwhile", server("10.96.0.1") + server("10.96.0.2"), false},
			{"one is named twice, and its change undone", server("10.96.0.4") + server("10.96.0.4") + server("10.96.0.1"), false},
			{"one is so already, and no longer when somebody looks", server("10.96.0.4") + "-a -t 10.96.0.4:443 -r 192.0.2.66:9 -m -w 100\n" + server("10.96.0.1"), false},
			{"one cannot be changed, and stays", server("10.96.0.3") + server("10.96.0.1"), true},
		} {
			t.Run(name+"/"+c.what, func(t *testing.T) {
				dir := t.TempDir()
				fakes.Must(t, os.WriteFile(filepath.Join(dir, "ipvsadm"), []byte(program), 0o700))
				fakes.Must(t, os.WriteFile(filepath.Join(dir, "list"), []byte(c.list), 0o600))
				cmd := exec.Command("/bin/sh", "-c", script)
				cmd.Env = []string{"PATH=" + dir + ":" + process.SystemPath}
				out, err := cmd.CombinedOutput()
				if (err != nil) != c.fails {
					t.Errorf("%v: %s", err, out)
				}
				tried, err := os.ReadFile(filepath.Join(dir, "tried"))
				fakes.Must(t, err)
				for line := range strings.Lines(c.list) {
					if virtual := strings.Fields(line)[2]; !c.fails && !strings.Contains(string(tried), virtual) {
						t.Errorf("%s was not tried: %s", virtual, tried)
					}
				}
			})
		}
	}
}

func TestFlushKeepsThePodNetworkOfKind(t *testing.T) {
	const kept = ":KIND-MASQ-AGENT - [0:0]\n-A POSTROUTING -j KIND-MASQ-AGENT\n-A KIND-MASQ-AGENT -j MASQUERADE\n"
	dir := t.TempDir()
	sed, err := exec.LookPath("sed")
	fakes.Must(t, err)
	fakes.Must(t, os.Symlink(sed, filepath.Join(dir, "sed")))
	for name, script := range map[string]string{
		"iptables-save":    `[ "$2" != nat ] || echo '*nat` + "\n:KUBE-SERVICES - [0:0]\n" + kept + "-A PREROUTING -j KUBE-SERVICES\nCOMMIT'",
		"iptables-restore": `sed '/^$/d'`,
		"grep":             "exit 1", // there are no virtual servers
	} {
		fakes.Must(t, os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script+"\n"), 0o700))
	}
	cmd := exec.Command("/bin/sh", "-ec", flushRulesScript)
	cmd.Env = []string{"PATH=" + dir}
	out, err := cmd.CombinedOutput()
	if want := "*nat\n" + kept + "COMMIT\n*filter\nCOMMIT\n*mangle\nCOMMIT\n"; err != nil || string(out) != want {
		t.Errorf("got %q, %v; want %q", out, err, want)
	}
}
