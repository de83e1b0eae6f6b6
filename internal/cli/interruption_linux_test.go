package cli

import (
	"bufio"
	"bytes"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/service-conformance/conformance/internal/report"
)

// exitTimeout is how long a run may take to end after a signal, with slack for a machine that is busy with other tests.
const exitTimeout = 10*time.Second + 5*time.Second

// signaledRun is a run that a test stops with a signal.
type signaledRun struct {
	t                   *testing.T
	cmd                 *exec.Cmd
	dir, markerEnvEntry string
	lines               chan string
	printedText         bytes.Buffer // output, complete once the run has exited
}

func startSignaledRun(t *testing.T, args ...string) *signaledRun {
	t.Helper()
	r := &signaledRun{t: t, dir: t.TempDir(), lines: make(chan string, 1)}
	r.markerEnvEntry = "CONFORMANCE_TEST_RUN=" + r.dir
	if err := os.Mkdir(r.tmpDir(), 0o700); err != nil {
		t.Fatal(err)
	}
	r.cmd = exec.CommandContext(t.Context(), os.Args[0], append(args, "--report-dir", r.reportDir())...)
	r.cmd.Env = append(os.Environ(), runAsProgramEnvVar+"=1", r.markerEnvEntry, "TMPDIR="+r.tmpDir(), "HOME="+r.dir)
	out, in, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	r.cmd.Stdout, r.cmd.Stderr = in, in
	if err := r.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	in.Close()
	go func() {
		defer close(r.lines)
		scanner := bufio.NewScanner(out)
		for scanner.Scan() {
			r.lines <- scanner.Text()
		}
	}()
	return r
}

func (r *signaledRun) tmpDir() string    { return filepath.Join(r.dir, "tmp") }
func (r *signaledRun) reportDir() string { return filepath.Join(r.dir, "report") }

func (r *signaledRun) awaitLine(text string) {
	r.t.Helper()
	for line := range r.lines {
		fmt.Fprintln(&r.printedText, line)
		if strings.Contains(line, text) {
			return
		}
	}
	r.t.Fatalf("it did not say %q but\n%s", text, r.printedText.String())
}

// signalAndWait signals only the main process, and waits for it to exit.
func (r *signaledRun) signalAndWait(s syscall.Signal) (code int) {
	r.t.Helper()
	if err := r.cmd.Process.Signal(s); err != nil {
		r.t.Fatal(err)
	}
	sig := time.Now()
	for line := range r.lines { // until the last process that could write has ended
		fmt.Fprintln(&r.printedText, line)
	}
	_ = r.cmd.Wait()
	if took := time.Since(sig); took > exitTimeout {
		r.t.Errorf("it ended after %s", took)
	}
	return r.cmd.ProcessState.ExitCode()
}

// processes lists the run's process and its descendants.
func (r *signaledRun) processes() (left []string) {
	paths, _ := filepath.Glob("/proc/[0-9]*")
	for _, path := range paths {
		env, err := os.ReadFile(filepath.Join(path, "environ"))
		if err == nil && slices.ContainsFunc(bytes.Split(env, []byte{0}), func(v []byte) bool { return string(v) == r.markerEnvEntry }) {
			left = append(left, path)
		}
	}
	return left
}

// awaitProcesses waits until the run has n processes, including its own.
func (r *signaledRun) awaitProcesses(n int) {
	r.t.Helper()
	for there := 1; there < n; there = len(r.processes()) {
		if there == 0 {
			r.t.Fatal("the run has ended")
		}
	}
}

func (r *signaledRun) expectNoLeftovers() {
	r.t.Helper()
	files, err := os.ReadDir(r.tmpDir())
	if err != nil || len(files) > 0 {
		r.t.Errorf("files are left: %v %v", files, err)
	}
	for sig := time.Now(); ; {
		left := r.processes()
		if len(left) == 0 {
			return
		}
		if time.Since(sig) > exitTimeout {
			r.t.Fatalf("processes are left: %v", left)
		}
	}
}

// expectInterrupted asserts that the output, report.json and JUnit all report the interruption, and that the run did not pass.
func (r *signaledRun) expectInterrupted(code int) {
	r.t.Helper()
	printedText := r.printedText.String()
	if code != report.ExitUnknown || !strings.Contains(printedText, "conformance: interrupted by") ||
		!strings.Contains(printedText, "verdict: inconclusive") || !strings.Contains(printedText, ", the run was interrupted") {
		r.t.Errorf("exit code %d\n%s", code, printedText)
	}
	found, err := report.Open(r.reportDir())
	if err != nil || !found.Interrupted || found.Verdict != "unknown" || found.CutOff() == 0 {
		r.t.Errorf("report.json: %v, %+v", err, found)
	}
	var junit struct {
		Errors int `xml:"errors,attr"`
		Suites []struct {
			Cases []struct {
				Error struct {
					Message string `xml:"message,attr"`
				} `xml:"error"`
			} `xml:"testcase"`
		} `xml:"testsuite"`
	}
	text, err := os.ReadFile(filepath.Join(r.reportDir(), report.JUnitFile))
	if err == nil {
		err = xml.Unmarshal(text, &junit)
	}
	if err != nil || junit.Errors == 0 || !strings.Contains(string(text), `message="interrupted: `) {
		r.t.Errorf("JUnit: %v\n%s", err, text)
	}
}

// The test sends a signal as soon as the run announces its start.
func TestASignalBeforeTheWorkersListenIsNotLost(t *testing.T) {
	for _, parallel := range []string{"1", "4"} {
		t.Run(parallel, func(t *testing.T) {
			r := startSignaledRun(t, "run", "--parallel", parallel)
			r.awaitLine(" checks, suite ")
			r.expectInterrupted(r.signalAndWait(syscall.SIGTERM))
			r.expectNoLeftovers()
		})
	}
}

// The server stalls the request that creates a check's namespace. A signal does not cancel that request, but the run must still end.
func TestARunThatServersHoldUpEnds(t *testing.T) {
	t.Parallel()
	for _, parallel := range []string{"1", "2"} {
		t.Run(parallel, func(t *testing.T) {
			t.Parallel()
			held := make(chan struct{})
			var once sync.Once
			s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", beforeRequest: func(r *http.Request) {
				if r.Method != http.MethodPost || !strings.HasSuffix(r.URL.Path, "/namespaces") {
					return
				}
				body, _ := io.ReadAll(r.Body)
				if regexp.MustCompile(`conformance-admission-|-trial|conformance-\w+-run`).Match(body) { // do not stall the namespaces that are created before any check starts
					r.Body = io.NopCloser(bytes.NewReader(body))
					return
				}
				once.Do(func() { close(held) })
				<-r.Context().Done()
				panic(http.ErrAbortHandler)
			}})
			r := startSignaledRun(t, "run", "--tier", "cluster", "--kubeconfig", s.kubeconfig, "--suite", "apischema", "--expectations", "none", "--parallel", parallel)
			<-held
			r.expectInterrupted(r.signalAndWait(syscall.SIGINT))
			r.expectNoLeftovers()
		})
	}
}

// The test signals the parent of the isolated lab process, while the child is waiting for etcd.
func TestASignalToTheOuterProcessOfALabEndsIt(t *testing.T) {
	t.Parallel()
	requireNamespaces(t)
	for _, sig := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM} {
		t.Run(sig.String(), func(t *testing.T) {
			began := makeFIFO(t)
			programs := writeFakeLabBinaries(t, "echo > "+began+"; exec sleep 1000")
			claim := filepath.Join(t.TempDir(), "claim.yaml") // otherwise a probe of optional paths would wait for etcd before the checks start
			mustWriteFile(t, claim, "features: [VirtualIP, ServicePorts, EndpointSlices]\ndeclarations: {host-access: served}")
			r := startSignaledRun(t, "run", "--tier", "lab", "--kubernetes-bin-dir", programs, "--suite", "proxy", "--parallel", "2", dummyProxyFlag,
				"--implementation", claim)
			r.awaitLine(" checks, suite ")
			if _, err := os.ReadFile(began); err != nil { // blocks until the fake etcd has started
				t.Fatal(err)
			}
			r.expectInterrupted(r.signalAndWait(sig))
			r.expectNoLeftovers()
		})
	}
}

// The self-test must not report a worker that it stopped itself as a failure.
func TestASelftestThatIsInterruptedSaysSo(t *testing.T) {
	r := startSignaledRun(t, "selftest", "--fault", "lower-band-first")
	r.awaitProcesses(2) // the second process is the worker that tests the reference without a fault
	if code := r.signalAndWait(syscall.SIGINT); code != report.ExitUnknown || !strings.HasSuffix(r.printedText.String(), "\nconformance: interrupted\n") {
		t.Errorf("exit code %d\n%s", code, r.printedText.String())
	}
	r.expectNoLeftovers()
}

// The signal arrives while the lab asks a binary for its version. A report must be written, or the previous run's report would be mistaken
// for this run's report.
func TestASignalBeforeTheRunBeginsIsReported(t *testing.T) {
	for _, focus := range []string{"alloc-dynamic-assigned", "proxy-clusterip-reachable"} {
		t.Run(focus, func(t *testing.T) {
			if strings.HasPrefix(focus, "proxy-") {
				requireNamespaces(t)
			}
			began := makeFIFO(t)
			programs := writeFakeLabBinaries(t, "exit 1")
			if err := os.WriteFile(filepath.Join(programs, "kube-apiserver"), []byte("#!/bin/sh\necho > "+began+"; exec sleep 1000\n"), 0o700); err != nil {
				t.Fatal(err)
			}
			r := startSignaledRun(t, "run", "--tier", "lab", "--kubernetes-bin-dir", programs, "--focus", focus, dummyProxyFlag)
			if _, err := os.ReadFile(began); err != nil {
				t.Fatal(err)
			}
			r.expectInterrupted(r.signalAndWait(syscall.SIGTERM))
			r.expectNoLeftovers()
		})
	}
}

// dummyProxyFlag gives the lab a dummy proxy, because kube-proxy needs iptables on the machine.
const dummyProxyFlag = "--proxy-command=exec sleep 1000"

// The test repeatedly sends SIGPIPE, as writes to broken connections do, to a run whose output is still being read.
func TestABrokenConnectionIsNoInterruption(t *testing.T) {
	t.Parallel()
	r := startSignaledRun(t, "run", "--suite", "apischema")
	r.awaitLine("checks, suite")
	for range 5 {
		if err := r.cmd.Process.Signal(syscall.SIGPIPE); err != nil {
			t.Fatal(err)
		}
	}
	for line := range r.lines {
		fmt.Fprintln(&r.printedText, line)
	}
	if err := r.cmd.Wait(); err != nil || strings.Contains(r.printedText.String(), "interrupted") {
		t.Errorf("%v\n%s", err, r.printedText.String())
	}
}

// The test calls pipeClosed on a pipe before and after its reader closes, and on a regular file.
func TestAPipeThatNobodyReadsIsToldFromOtherOutput(t *testing.T) {
	out, in, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	file, err := os.Create(filepath.Join(t.TempDir(), "file"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if pipeClosed(int(in.Fd()), int(file.Fd())) {
		t.Error("a pipe that is read, and a file")
	}
	out.Close()
	if !pipeClosed(int(file.Fd()), int(in.Fd())) {
		t.Error("a pipe that nobody reads any more")
	}
}

// makeFIFO creates a named pipe, whose reader blocks until there is a writer.
func makeFIFO(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "fifo")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// writeFakeLabBinaries returns a directory of fake lab binaries that serve nothing. etcdCommand is the shell command that runs in place
// of the etcd server.
func writeFakeLabBinaries(t *testing.T, etcdCommand string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, does := range map[string]string{
		"kube-apiserver": `echo "Kubernetes v1.37.1"`,
		"etcd":           `case "$1" in --version) echo "etcd Version: 3.7.0";; *) ` + etcdCommand + `;; esac`,
		"kube-proxy":     "exit 1", "kube-controller-manager": "exit 1",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+does+"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// The test kills the parent process of a run on a cluster. Its workers must exit, and cleanup must remove its files.
func TestAKilledRunLeavesNoProcessAndCleanupTheRest(t *testing.T) {
	s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16"})
	r := startSignaledRun(t, "run", "--tier", "cluster", "--kubeconfig", s.kubeconfig, "--suite", "apischema,allocation", "--parallel", "4")
	r.awaitLine(" checks, suite ")
	r.awaitProcesses(5) // the parent and four workers
	r.signalAndWait(syscall.SIGKILL)
	stdout, stderr, code := runConformanceWithEnv(t, r.dir, []string{"TMPDIR=" + r.tmpDir()}, "cleanup")
	if code != report.ExitConformant || !strings.Contains(stdout, "directory "+filepath.Join(r.tmpDir(), "conformance-workers-")) {
		t.Errorf("exit code %d, %q %q", code, stdout, stderr)
	}
	r.expectNoLeftovers()
}

// The test kills the parent process while each worker runs its own copy of the reference.
func TestAKilledRunOfTheReferenceLeavesNothing(t *testing.T) {
	r := startSignaledRun(t, "run", "--parallel", "3")
	r.awaitLine(" checks, suite ")
	r.awaitProcesses(3)
	r.signalAndWait(syscall.SIGKILL)
	r.expectNoLeftovers()
}

// Every report format must mention the program that exited, and its log must be kept.
func TestAProgramThatEndsIsInTheReport(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	programs := writeFakeLabBinaries(t, "echo it breaks; exit 7")
	stdout, stderr, code := runConformance(t, dir, "run", "--tier", "lab", "--kubernetes-bin-dir", programs, "--focus", "alloc-dynamic-assigned", "--report-dir", "report")
	found, err := report.Open(filepath.Join(dir, "report"))
	if err != nil || len(found.Ended) == 0 || code != report.ExitUnknown {
		t.Fatalf("%v, exit code %d, %+v\n%s%s", err, code, found, stdout, stderr)
	}
	ended := found.Ended[0]
	log, err := os.ReadFile(filepath.Join(dir, "report", ended.Log))
	junit, errJUnit := os.ReadFile(filepath.Join(dir, "report", report.JUnitFile))
	if err != nil || errJUnit != nil || string(log) != "it breaks\n" || !strings.Contains(ended.How, "exit status 7") ||
		!strings.Contains(string(junit), ended.Program+" runs until the end") || !strings.Contains(stdout, ended.Program+" exited unexpectedly: ") {
		t.Errorf("%v %v, %+v, log %q\n%s\n%s", err, errJUnit, ended, log, stdout, junit)
	}
}
