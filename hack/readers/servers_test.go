package readers

import (
	"bytes"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var variants = []string{"dsr", "snat"}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// renderVariantMetrics returns the metrics of the run, labeled as if the run had tested the given variant of a project.
func renderVariantMetrics(t *testing.T, variant string) []byte {
	t.Helper()
	var report map[string]json.RawMessage
	must(t, json.Unmarshal(readOutputFile(t, "report.json"), &report))
	report["submitter"] = json.RawMessage(`{"project": "proxy", "variant": "` + variant + `"}`)
	data, err := json.Marshal(report)
	must(t, err)
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "report.json"), data, 0o600))
	if out, err := exec.Command(os.Getenv("CONFORMANCE"), "report", "render", dir, "--format", "metrics").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	data, err = os.ReadFile(filepath.Join(dir, "metrics.prom"))
	must(t, err)
	return data
}

// startServer starts command with a loopback socket passed in as systemd does, and returns its URL. Requests queue until it is ready.
func startServer(t *testing.T, command ...string) string {
	t.Helper()
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(t, err)
	defer listener.Close()
	socket, err := listener.File()
	must(t, err)
	defer socket.Close()
	const script = `LISTEN_PID=$$ LISTEN_FDS=1 exec "$0" "$@" --web.systemd-socket --web.listen-address=127.0.0.1:0`
	server := exec.CommandContext(t.Context(), "sh", append([]string{"-c", script}, command...)...)
	server.ExtraFiles, server.Stderr = []*os.File{socket}, t.Output()
	must(t, server.Start())
	t.Cleanup(func() { _ = server.Wait() }) // t.Context kills the server when the test ends
	return "http://" + listener.Addr().String()
}

func sendRequest(t *testing.T, method, url string, body []byte) string {
	t.Helper()
	q, err := http.NewRequest(method, url, bytes.NewReader(body))
	must(t, err)
	response, err := (&http.Client{Timeout: time.Minute}).Do(q)
	must(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%s %s: %s, %v: %s", method, url, response.Status, err, text)
	}
	return string(text)
}

func expectAllSamples(t *testing.T, server string) {
	t.Helper()
	const sample = "\nconformance_"
	want := len(variants) * strings.Count(string(readOutputFile(t, "metrics.txt")), sample)
	if got := strings.Count(sendRequest(t, http.MethodGet, server+"/metrics", nil), sample); got != want || got == 0 {
		t.Errorf("it serves %d of %d samples", got, want)
	}
}

func TestNodeExporterServesTwoVariants(t *testing.T) {
	dir := t.TempDir()
	for _, variant := range variants {
		must(t, os.WriteFile(filepath.Join(dir, variant+".prom"), renderVariantMetrics(t, variant), 0o600))
	}
	expectAllSamples(t, startServer(t, "prometheus-node-exporter", "--collector.disable-defaults", "--collector.textfile", "--collector.textfile.directory="+dir))
}

func TestPushgatewayServesTwoVariants(t *testing.T) {
	server := startServer(t, "prometheus-pushgateway", "--persistence.file=")
	for _, variant := range variants {
		sendRequest(t, http.MethodPut, server+"/metrics/job/conformance/instance/"+variant, renderVariantMetrics(t, variant))
	}
	expectAllSamples(t, server)
}
