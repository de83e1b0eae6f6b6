package cli

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/internal/cli/sonobuoy"
	"github.com/service-conformance/conformance/internal/report"
)

// fakeSonobuoy fakes two parts of Sonobuoy: the worker sidecar, which relays progress and waits for the file "done", and the
// aggregator, which unpacks the results and counts test cases. It sees only what those two see of a plugin.
type fakeSonobuoy struct {
	dir string // results directory

	mu      sync.Mutex
	updates []sonobuoy.Update
	readErr error             // error from reading the results once "done" appeared
	files   map[string][]byte // the results; nil until "done" appears
}

// startFakeSonobuoy starts the fake, and sets the environment variables that Sonobuoy gives a plugin.
func startFakeSonobuoy(t *testing.T) *fakeSonobuoy {
	t.Helper()
	a := &fakeSonobuoy{dir: t.TempDir()}
	server := httptest.NewServer(http.HandlerFunc(a.handleProgress))
	t.Cleanup(server.Close)
	at, err := url.Parse(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv(sonobuoy.ResultsVariable, a.dir)
	t.Setenv(sonobuoy.ProgressVariable, at.Port())
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for !a.pollResults() {
			select {
			case <-stop:
				return
			case <-time.After(time.Millisecond):
			}
		}
	}()
	t.Cleanup(func() { close(stop); <-stopped })
	return a
}

func (a *fakeSonobuoy) handleProgress(w http.ResponseWriter, r *http.Request) {
	var u sonobuoy.Update
	if err := json.NewDecoder(r.Body).Decode(&u); err != nil || r.URL.Path != "/progress" || r.Method != http.MethodPost {
		http.Error(w, fmt.Sprint(err), http.StatusBadRequest)
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.updates = append(a.updates, u)
}

// pollResults reads the results once, as soon as the file "done" exists, like Sonobuoy's worker. It reports whether that has happened.
func (a *fakeSonobuoy) pollResults() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.files != nil || a.readErr != nil {
		return true
	}
	done, err := os.ReadFile(filepath.Join(a.dir, "done"))
	if err != nil {
		return false
	}
	a.files, a.readErr = unpackResults(strings.TrimSpace(string(done)))
	return true
}

func unpackResults(path string) (map[string][]byte, error) {
	if filepath.Ext(path) != ".gz" {
		return nil, fmt.Errorf("the aggregator does not unpack %s", path)
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	compressed, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	files, packed := map[string][]byte{}, tar.NewReader(compressed)
	for {
		header, err := packed.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		}
		if err != nil {
			return nil, err
		}
		if files[header.Name], err = io.ReadAll(packed); err != nil {
			return nil, err
		}
	}
}

// results returns the files that the finished plugin submitted.
func (a *fakeSonobuoy) results(t *testing.T) map[string][]byte {
	t.Helper()
	if !a.pollResults() {
		t.Fatal("the plugin ended without a file done: Sonobuoy has no results")
	}
	if a.readErr != nil {
		t.Fatalf("the results could not be read when done was there: %v", a.readErr)
	}
	return a.files
}

func (a *fakeSonobuoy) lastUpdate() sonobuoy.Update {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.updates) == 0 {
		return sonobuoy.Update{}
	}
	return a.updates[len(a.updates)-1]
}

type junitSummary struct {
	caseCount   int
	failedCases []string // names of test cases with a failure or an error
	failureText string   // the messages of those test cases
}

// summarizeJUnit parses every XML file as Sonobuoy does, which requires a list of suites and numeric times.
func summarizeJUnit(t *testing.T, files map[string][]byte) junitSummary {
	t.Helper()
	type message struct {
		Message string `xml:"message,attr"`
	}
	var c junitSummary
	for name, data := range files {
		if filepath.Ext(name) != ".xml" {
			continue
		}
		var read struct {
			XMLName xml.Name `xml:"testsuites"`
			Suites  []struct {
				Time  float64 `xml:"time,attr"`
				Cases []struct {
					Name    string   `xml:"name,attr"`
					Failure *message `xml:"failure"`
					Error   *message `xml:"error"`
				} `xml:"testcase"`
			} `xml:"testsuite"`
		}
		if err := xml.Unmarshal(data, &read); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for _, s := range read.Suites {
			for _, one := range s.Cases {
				c.caseCount++
				for _, m := range []*message{one.Failure, one.Error} {
					if m != nil {
						c.failedCases, c.failureText = append(c.failedCases, one.Name), c.failureText+m.Message+"\n"
					}
				}
			}
		}
	}
	slices.Sort(c.failedCases)
	return c
}

const wholeRunTestCase = "the run as a whole"

func TestSonobuoyGetsAConformantRun(t *testing.T) {
	a := startFakeSonobuoy(t)
	args := "run --sonobuoy --focus alloc-upper-band-first --service-cidr 10.96.0.0/26 --seed 7"
	_, stderr, code := runConformance(t, t.TempDir(), strings.Fields(args)...)
	if code != report.ExitConformant {
		t.Fatalf("exit code %d\n%s", code, stderr)
	}
	files := a.results(t)
	var r report.Report
	if err := json.Unmarshal(files[report.JSONFile], &r); err != nil || len(r.Checks) == 0 {
		t.Fatalf("report.json has %d checks: %v", len(r.Checks), err)
	}
	if c := summarizeJUnit(t, files); c.caseCount != len(r.Checks)+1 || len(c.failedCases) > 0 {
		t.Errorf("Sonobuoy counts %d cases for %d checks and the run, failed %v", c.caseCount, len(r.Checks), c.failedCases)
	}
	if u := a.lastUpdate(); u.Total != len(r.Checks) || u.Completed != u.Total || len(u.Failures) > 0 || !strings.HasPrefix(u.Message, "conformant in part") {
		t.Errorf("the last update is %+v, there were %d checks", u, len(r.Checks))
	}
}

func TestSonobuoyGetsTheFailuresOfARun(t *testing.T) {
	a := startFakeSonobuoy(t)
	args := "run --sonobuoy --focus alloc-*-band-*,alloc-static-* --service-cidr 10.96.0.0/26 --seed 7 --parallel 2 --fault lower-band-first" + skipLargeFillsFlag
	_, stderr, code := runConformance(t, t.TempDir(), strings.Fields(args)...)
	if code != report.ExitNonConformant {
		t.Fatalf("exit code %d\n%s", code, stderr)
	}
	files := a.results(t)
	c, u := summarizeJUnit(t, files), a.lastUpdate()
	var r report.Report
	if err := json.Unmarshal(files[report.JSONFile], &r); err != nil {
		t.Fatal(err)
	}
	// A failure reported during the run may later turn out to be blocked by another failure. JUnit then lists that check as skipped.
	reported := slices.DeleteFunc(append(slices.Clone(u.Failures), wholeRunTestCase), func(name string) bool {
		return slices.ContainsFunc(r.Checks, func(x report.CheckVerdict) bool {
			return x.StableName() == name && len(x.BlockedBy) > 0 && !slices.Contains(c.failedCases, name)
		})
	})
	slices.Sort(reported)
	if len(u.Failures) == 0 || !slices.Equal(reported, c.failedCases) {
		t.Errorf("progress tells of %v, JUnit of %v", reported, c.failedCases)
	}
	if u.Completed+len(u.Failures) != u.Total || c.caseCount != u.Total+1 {
		t.Errorf("the last update is %+v, there are %d test cases", u, c.caseCount)
	}
}

// The test interrupts the run while the first Service request in a second namespace is stalled, so that some checks
// have finished and others have not.
func TestSonobuoyGetsAnInterruptedRun(t *testing.T) {
	a, held := startFakeSonobuoy(t), make(chan struct{})
	var mu sync.Mutex
	seen := map[string]bool{} // the set of User-Agent headers seen; each header names a check
	cluster := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", proxyMode: "iptables", beforeRequest: func(r *http.Request) {
		if r.Method != http.MethodPost || !strings.HasSuffix(r.URL.Path, "/services") ||
			!isFromAPICheck(r) {
			return
		}
		mu.Lock()
		another := !seen[r.UserAgent()]
		seen[r.UserAgent()] = true
		hold := another && len(seen) == 2
		mu.Unlock()
		if hold {
			_, _ = io.Copy(io.Discard, r.Body) // drain the body, or the server would not notice when the client disconnects
			close(held)
			<-r.Context().Done()
			panic(http.ErrAbortHandler)
		}
	}})
	args := "run --sonobuoy --tier cluster --focus api-watch-* --expectations none --parallel 1 --seed 11 --kubeconfig " + cluster.kubeconfig
	cmd := exec.CommandContext(t.Context(), os.Args[0], strings.Fields(args)...)
	cmd.Env = append(os.Environ(), runAsProgramEnvVar+"=1")
	var outputText bytes.Buffer
	cmd.Stdout, cmd.Stderr = &outputText, &outputText
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	select {
	case <-held:
	case <-t.Context().Done():
		t.Fatal(outputText.String())
	}
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait()
	if code := cmd.ProcessState.ExitCode(); code != report.ExitUnknown {
		t.Errorf("exit code %d\n%s", code, outputText.String())
	}
	files := a.results(t)
	var r report.Report
	err := json.Unmarshal(files[report.JSONFile], &r)
	decided := r.Summary.Checks.Conformant + r.Summary.Checks.NotJudged + r.Summary.Checks.NotApplicable
	if err != nil || !r.Interrupted || decided == 0 || r.NotRun == 0 {
		t.Errorf("report.json does not tell of the interruption: %v\n%s", err, files[report.JSONFile])
	}
	if c := summarizeJUnit(t, files); !slices.Contains(c.failedCases, wholeRunTestCase) || !strings.Contains(c.failureText, "interrupted") {
		t.Errorf("Sonobuoy would take the run for a whole one: %+v", c)
	}
	if u := a.lastUpdate(); u.Completed != decided || u.Total <= decided || len(u.Failures) > 0 || !strings.Contains(u.Message, "interrupted") {
		t.Errorf("the last update is %+v, %d checks were decided", u, decided)
	}
	left, err := cluster.admin.CoreV1().Namespaces().List(t.Context(), metav1.ListOptions{LabelSelector: "service-conformance/run"})
	if err != nil || len(left.Items) > 0 {
		t.Errorf("namespaces are left: %v %v", left.Items, err)
	}
}

func TestSonobuoyIsToldOfARunThatCannotBegin(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	listener.Close() // connections are now refused
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	writeKubeconfig(t, kubeconfig, "http://"+listener.Addr().String())
	for args, want := range map[string]string{
		"--focus alloc-no-such":                     `no requirement and no check matches "alloc-no-such"`,
		"--tier cluster":                            "no kubeconfig found",
		"--tier cluster --kubeconfig " + kubeconfig: "cannot reach the API server",
		"--tier kind":                               "--sonobuoy is for --tier cluster",
		"--report-dir elsewhere":                    "--report-dir",
	} {
		t.Run(args, func(t *testing.T) {
			a := startFakeSonobuoy(t)
			_, stderr, code := runConformance(t, t.TempDir(), append([]string{"run", "--sonobuoy"}, strings.Fields(args)...)...)
			wantCode, unreachable := report.ExitUsage, strings.Contains(args, kubeconfig)
			if unreachable { // with an unreachable cluster, every check is also reported as an error
				wantCode = report.ExitUnknown
			}
			if code != wantCode || !strings.Contains(stderr, want) {
				t.Errorf("exit code %d, %q, want %d and %q", code, stderr, wantCode, want)
			}
			if c := summarizeJUnit(t, a.results(t)); !slices.Contains(c.failedCases, wholeRunTestCase) || (len(c.failedCases) > 1) != unreachable || !strings.Contains(c.failureText, want) {
				t.Errorf("Sonobuoy counts %+v, want one that says %q", c, want)
			}
			if u := a.lastUpdate(); !strings.Contains(u.Message, want) {
				t.Errorf("the last update is %+v", u)
			}
		})
	}
}

func TestSonobuoyIsToldOfAHarnessThatBroke(t *testing.T) {
	for name, run := range map[string]func() error{
		"an error": func() error { return harnessError("3 of 7 checks gave no result: a worker died") },
		"a panic":  func() error { panic("a worker died") },
	} {
		t.Run(name, func(t *testing.T) {
			a, f, cmd := startFakeSonobuoy(t), &runFlags{}, newRun()
			panicked := func() (p any) {
				defer func() { p = recover() }()
				if err := f.runAsSonobuoyPlugin(io.Discard, cmd.Flags(), run); err == nil {
					t.Error("the error of the run is lost")
				}
				return nil
			}()
			if (panicked != nil) != (name == "a panic") {
				t.Errorf("panicked with %v", panicked)
			}
			if c := summarizeJUnit(t, a.results(t)); !slices.Equal(c.failedCases, []string{wholeRunTestCase}) || !strings.Contains(c.failureText, "a worker died") {
				t.Errorf("Sonobuoy counts %+v", c)
			}
		})
	}
}

func TestWithoutAFolderOfResultsThereIsNothingToRun(t *testing.T) {
	t.Setenv(sonobuoy.ResultsVariable, filepath.Join(t.TempDir(), "none"))
	_, stderr, code := runConformance(t, t.TempDir(), "run", "--sonobuoy")
	if code != report.ExitUsage || !strings.Contains(stderr, sonobuoy.ResultsVariable) {
		t.Errorf("exit code %d, %q", code, stderr)
	}
}
