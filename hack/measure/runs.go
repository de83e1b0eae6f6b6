//go:build linux

package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/service-conformance/conformance/internal/report"
)

// Case is a command whose time and memory are measured.
type Case struct {
	Name string
	// What describes the case on the documentation page.
	What string
	Args []string
	// Judged is true if the command runs checks and writes a report of their verdicts.
	Judged bool
	// Build means that Args are arguments of make, which runs with an empty build cache and the modules already downloaded.
	Build bool
}

// cases lists the commands to measure, in the order of docs/reference/evidence.md. Without Docker, select only those that do not need it.
var cases = []Case{
	{Name: "build", What: "build of the program, with nothing compiled before", Args: []string{"build"}, Build: true},
	{Name: "reference", What: "all suites on the reference", Args: []string{"run"}, Judged: true},
	{Name: "lab-control-plane", What: "allocation and apischema on kube-apiserver", Args: []string{"run", "--tier", "lab", "--suite", "allocation,apischema"}, Judged: true},
	{Name: "lab-iptables", What: "proxy on kube-proxy, iptables", Args: []string{"run", "--tier", "lab", "--suite", "proxy"}, Judged: true},
	{Name: "lab-nftables", What: "proxy on kube-proxy, nftables", Args: []string{"run", "--tier", "lab", "--suite", "proxy", "--proxy-mode", "nftables"}, Judged: true},
	{Name: "kind-smoke", What: "the first pass on kind", Args: []string{"run", "--tier", "kind", "--smoke"}, Judged: true},
	{Name: "kind-quick", What: "the quick selection on kind", Args: []string{"run", "--tier", "kind", "--quick"}, Judged: true},
	{Name: "kind-matrix", What: "the default matrix on kind", Args: []string{"run", "--tier", "kind"}, Judged: true},
	{Name: "kind-proxy", What: "proxy on a dual-stack kind cluster", Args: []string{"run", "--tier", "kind", "--suite", "proxy", "--service-cidr", "10.96.0.0/16,fd00:10:96::/112"}, Judged: true},
	{Name: "kind", What: "all suites on a /24 kind cluster", Args: []string{"run", "--tier", "kind", "--service-cidr", "10.96.0.0/24"}, Judged: true},
	{Name: "cluster", What: "all suites on an existing cluster", Args: []string{"run", "--tier", "cluster"}, Judged: true},
	{Name: "selftest-quick", What: "quick self-test", Args: []string{"selftest", "--quick"}},
	{Name: "selftest", What: "self-test", Args: []string{"selftest"}},
}

// command returns the command line as a user would type it.
func (c *Case) command() string {
	program := "conformance"
	if c.Build {
		program = "make"
	}
	return strings.Join(append([]string{program}, c.Args...), " ")
}

func find(name string) *Case {
	if i := caseIndex(name); i < len(cases) {
		return &cases[i]
	}
	return nil
}

// caseIndex returns the index of the named case, or len(cases) if there is none.
func caseIndex(name string) int {
	if i := slices.IndexFunc(cases, func(c Case) bool { return c.Name == name }); i >= 0 {
		return i
	}
	return len(cases)
}

// measureRuns runs the named cases, or by default the shorter ones that need no Docker. It saves the results after each case.
func measureRuns(args []string) error {
	flags := flag.NewFlagSet("times", flag.ExitOnError)
	count := flags.Int("count", 3, "number of runs of each case")
	_ = flags.Parse(args) // it exits on an error
	named := flags.Args()
	if len(named) == 0 {
		named = []string{"build", "reference", "lab-control-plane", "lab-iptables", "lab-nftables"}
	}
	if i := slices.IndexFunc(named, func(name string) bool { return find(name) == nil }); i >= 0 {
		return fmt.Errorf("unknown case %q; hack/measure/runs.go lists them", named[i])
	}
	bin, err := filepath.Abs("bin/conformance")
	if err != nil {
		return err
	}
	file, err := open()
	if err != nil {
		return err
	}
	for _, name := range named {
		m, err := find(name).measure(bin, max(1, *count))
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		file.putMeasurement(*m)
		if err := errors.Join(file.save(), writePage(file)); err != nil {
			return err
		}
	}
	return nil
}

func coldBuildCommand(dir string, args []string) (*exec.Cmd, error) {
	cache, err := os.MkdirTemp(dir, "cache-")
	if err != nil {
		return nil, err
	}
	cmd := exec.Command("make", append(args, "BIN="+filepath.Join(cache, "conformance"))...)
	cmd.Env = append(os.Environ(), "GOCACHE="+cache)
	return cmd, nil
}

func (c *Case) measure(bin string, count int) (*Measurement, error) {
	m := &Measurement{Name: c.Name, Command: c.command(), Date: time.Now().UTC().Truncate(time.Second), N: count, Busy: measureUtilization()}
	dir, err := os.MkdirTemp("", "measure-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	var wall, processor, memory []float64
	for i := range count {
		took, err := c.runOnce(bin, dir)
		if err != nil {
			return nil, err
		}
		if !c.Build { // use the whole machine's CPU time, to include containers; a build starts none
			took.cpu = took.machineCPU
		}
		wall, processor, memory = append(wall, took.wall), append(processor, took.cpu), append(memory, took.memory)
		fmt.Printf("%s %d/%d: %.1f s, processor %.1f s\n", c.Name, i+1, count, wall[i], processor[i])
		if c.Judged {
			if err := m.readReport(dir); err != nil {
				return nil, err
			}
		}
	}
	m.Wall, m.Processor, m.Memory = spreadOf(wall), spreadOf(processor), spreadOf(memory)
	return m, nil
}

// runCost holds the cost of one run, in seconds and MiB. cpu covers the command and its children, and machineCPU the whole machine.
type runCost struct{ wall, cpu, machineCPU, memory float64 }

// runOnce runs the case's command in dir, which also receives the report.
func (c *Case) runOnce(bin, dir string) (s runCost, err error) {
	args := slices.Clone(c.Args)
	if c.Judged {
		args = append(args, "--report-dir", dir)
	}
	if !c.Build {
		args = append(args, strings.Fields(os.Getenv("MEASURE_FLAGS"))...) // machine-specific flags, such as --node-image
	}
	cmd := exec.Command(bin, args...)
	cmd.Dir = dir
	if c.Build {
		if cmd, err = coldBuildCommand(dir, args); err != nil {
			return s, err
		}
	}
	log, err := os.Create(filepath.Join(dir, "said"))
	if err != nil {
		return s, err
	}
	cmd.Stdout, cmd.Stderr = log, log
	begin, worked := time.Now(), machineCPUSeconds()
	err = cmd.Run()
	log.Close()
	var exit *exec.ExitError
	if errors.As(err, &exit) && exit.ExitCode() > 2 || err != nil && exit == nil {
		said, _ := os.ReadFile(filepath.Join(dir, "said"))
		return s, fmt.Errorf("%w\n%s", err, said)
	}
	s = runCost{wall: time.Since(begin).Seconds(), machineCPU: machineCPUSeconds() - worked, cpu: (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()}
	if usage, ok := cmd.ProcessState.SysUsage().(*syscall.Rusage); ok {
		s.memory = float64(usage.Maxrss) / 1024
	}
	return s, nil
}

// readReport fills in m's verdict and time to consistency from the report in dir.
func (m *Measurement) readReport(dir string) error {
	r, err := report.Open(dir)
	if err != nil {
		return err
	}
	m.Verdict = string(r.Verdict)
	if t := r.TimeToConsistency; t != nil {
		m.Changes, m.P50, m.P99 = t.Changes, t.P50, t.P99
	}
	return nil
}
