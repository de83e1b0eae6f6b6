package delivery

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/service-conformance/conformance/internal/testutil/prerequisite"
	"github.com/service-conformance/conformance/internal/tier/agent"
)

// busyBoxCommand returns a command whose PATH holds only BusyBox applets. Its environment sets an HTTP proxy, which it must not use.
func busyBoxCommand(t *testing.T, command []string) *exec.Cmd {
	t.Helper()
	busybox, err := exec.LookPath("busybox")
	prerequisite.Require(t, err)
	if text := strings.Join(command, " "); strings.Contains(text, "$(") || strings.Contains(text, "$$") {
		t.Errorf("the kubelet would expand a part of %s", text)
	}
	bin := t.TempDir()
	for applet := range strings.FieldsSeq("sh cat chmod gunzip head httpd mkdir mktemp mv rm sha256sum sleep timeout wget") {
		if err := os.Symlink(busybox, filepath.Join(bin, applet)); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.CommandContext(t.Context(), filepath.Join(bin, command[0]), command[1:]...)
	cmd.Env = []string{"PATH=" + bin, "http_proxy=http://127.0.0.1:1", "9APP_PORT=80"}
	return cmd
}

func startSourceServer(t *testing.T, p *Payload) netip.AddrPort {
	t.Helper()
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	free.Close()
	address := netip.MustParseAddrPort(free.Addr().String())
	source := busyBoxCommand(t, p.Serve(t.TempDir(), address.String()))
	if err := source.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { source.Wait() })
	for deadline := time.Now().Add(20 * time.Second); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		if response, err := http.Get("http://" + address.String() + agent.PathReadyz); err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK {
			return address
		}
	}
	t.Fatal("the source does not become ready")
	return address
}

func upload(t *testing.T, to netip.AddrPort, body []byte) string {
	t.Helper()
	response, err := http.Post("http://"+to.String()+UploadPath, "application/gzip", bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	answer, _ := io.ReadAll(response.Body)
	return string(answer)
}

func TestOnlyTheRightAgentIsStoredAndRun(t *testing.T) {
	right, _ := Pack([]byte("#!/bin/sh\necho right $1\ncat $" + agent.EnvironmentFileVariable + "\n"))
	wrong, _ := Pack([]byte("#!/bin/sh\necho wrong $1\n"))
	source := startSourceServer(t, right)
	for i, step := range []struct {
		body   []byte
		stored bool
	}{{nil, false}, {wrong.Compressed, false}, {right.Compressed[:20], false}, {right.Compressed, true}, {nil, true}, {wrong.Compressed, true}} {
		if answer := upload(t, source, step.body); (answer == Stored) != step.stored {
			t.Errorf("upload %d: %q, want stored: %t", i, answer, step.stored)
		}
	}
	pod := busyBoxCommand(t, right.Fetch(t.TempDir(), source))
	if out, err := pod.CombinedOutput(); err != nil || string(out) != "right agent\n"+strings.Join(pod.Env, "\x00")+"\x00" {
		t.Errorf("a test pod printed %q (%v), want its argument and the unchanged environment", out, err)
	}
	expectsOther := busyBoxCommand(t, wrong.Fetch(t.TempDir(), source))
	if out, _ := expectsOther.CombinedOutput(); expectsOther.ProcessState.ExitCode() != ExitNoAgent || !strings.Contains(string(out), "checksum") {
		t.Errorf("a test pod that was served another binary printed %q (%s)", out, expectsOther.ProcessState)
	}
}
