package dataplane

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/testutil/fakes"
	"github.com/service-conformance/conformance/internal/tier/lab/isolation"
	"github.com/service-conformance/conformance/internal/tier/lab/process"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/testutil/prerequisite"
	"github.com/service-conformance/conformance/internal/tier/lab/network"
)

func init() {
	// The fake program "plugger" starts and stops one pod with the given pod-setup and pod-teardown commands, and prints the error.
	fakes.Programs["plugger"] = func(args []string) {
		fakes.Check(isolation.Prepare(nil))
		fabric, err := network.NewFabric()
		fakes.Check(err)
		fabric.PodInterfaces = "lxc"
		on, err := fabric.AddNode()
		fakes.Check(err)
		log := &process.RunDir{Path: args[0]}
		w := &World{Path: process.SystemPath, parts: Parts{Dir: log, Proxy: ProxyOptions{PodSetup: args[1], PodTeardown: args[2]}}}
		n := &Node{cluster: w, Name: "node-1", network: on, proxy: &process.Process{Done: make(chan struct{})}}
		p, err := n.startPod(candidate.Pod{PodName: candidate.PodName{Namespace: "of", Name: "p"}, Ports: []candidate.PodPort{{Number: 8080, Protocol: corev1.ProtocolTCP}}})
		if err == nil {
			p.stop()
		}
		fmt.Println(err)
	}
}

// runPodHooks runs the fake program "plugger" in new namespaces. It returns the program's output, and what the two commands wrote to FILE.
func runPodHooks(t *testing.T, setup, teardown string) (output, written string) {
	t.Helper()
	prerequisite.Require(t, isolation.Works())
	dir := t.TempDir()
	to := filepath.Join(dir, "written")
	fakes.Must(t, os.WriteFile(to, nil, 0o600))
	cmd := isolation.Command([]string{dir, strings.ReplaceAll(setup, "FILE", to), strings.ReplaceAll(teardown, "FILE", to)}, "1")
	cmd.Args[0], cmd.Stderr = "plugger", os.Stderr
	output = runForOutput(t, cmd)
	data, err := os.ReadFile(to)
	fakes.Must(t, err)
	return output, string(data)
}

func runForOutput(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.StdoutPipe()
	fakes.Must(t, err)
	fakes.Must(t, process.OnSpawner(cmd.Start))
	line, err := bufio.NewReader(out).ReadString('\n')
	fakes.Must(t, err)
	fakes.Must(t, cmd.Wait())
	return line
}

// The interface must exist on the node while either command runs, because a CNI plugin inspects it.
func TestPodsArePluggedInAndOut(t *testing.T) {
	const see = `ip -o link show dev {pod-interface} | wc -l >>FILE`
	output, written := runPodHooks(t, "echo in {node} {pod-interface} {pod-namespace}/{pod-name} >>FILE; "+see, "echo out {node} {pod-interface} >>FILE; "+see)
	if want := "in node-1 lxc2 of/p\n1\nout node-1 lxc2\n1\n"; output != "<nil>\n" || written != want {
		t.Errorf("%s%s; want %s", output, written, want)
	}
}

func TestAPodThatIsNotPluggedInIsNotUsed(t *testing.T) {
	output, written := runPodHooks(t, "echo no such network; exit 3", "echo out >>FILE")
	for _, want := range []string{"pod-setup command on node-1", "exit status 3", "no such network"} {
		if !strings.Contains(output, want) {
			t.Errorf("%s lacks %q", output, want)
		}
	}
	if written != "" {
		t.Errorf("a pod that was not plugged in is plugged out: %s", written)
	}
}
