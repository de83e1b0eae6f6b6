// Command realbugs builds kube-apiserver and kube-proxy with the bugs of bugs.yaml, and counts the bugs that a lab run catches, one at a time.
package main

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/internal/report"
)

//go:embed bugs.yaml
var bugsYAML []byte

type options struct{ conformanceBinary, labBinDir, workDir, runModes, bugPattern string }

func main() {
	var o options
	flag.StringVar(&o.conformanceBinary, "conformance", "bin/conformance", "the program to score")
	flag.StringVar(&o.labBinDir, "servers", "", "directory with the lab's other programs, of Kubernetes "+kubernetesVersion)
	flag.StringVar(&o.workDir, "work", "bin/_realbugs", "directory for the programs and reports")
	flag.StringVar(&o.runModes, "depths", "smoke,quick", "the runs to try in turn, such as explore=5m, until one catches the bug; with none, the bugs stay on in WORK/bin")
	flag.StringVar(&o.bugPattern, "match", "", "score only the bugs whose name or behavior matches this regular expression")
	flag.Parse()
	if err := o.run(); err != nil {
		log.Fatal(err)
	}
}

func (o *options) run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	var bugs []bug
	match, err := regexp.Compile(o.bugPattern)
	if err = errors.Join(err, yaml.UnmarshalStrict(bugsYAML, &bugs), o.linkLabBinaries()); err != nil {
		return err
	}
	if err := buildWithBugs(ctx, o.workDir, bugs); err != nil {
		return err
	}
	left := slices.DeleteFunc(bugs, func(b bug) bool { return !match.MatchString(b.Name) && !match.MatchString(b.Behavior) })
	if o.runModes == "" {
		return enableBugs(filepath.Join(o.workDir, "bin"), left...)
	}
	total := len(left)
	for depth := range strings.SplitSeq(o.runModes, ",") {
		if len(left) == 0 {
			break
		}
		if code, err := o.runAgainstBug(ctx, bug{Name: "none"}, depth); err != nil || code != report.ExitConformant {
			return cmp.Or(err, fmt.Errorf("--%s exits %d without a bug, so no score would mean anything", depth, code))
		}
		var missed []bug
		for _, b := range left {
			if code, err := o.runAgainstBug(ctx, b, depth); err != nil {
				return err
			} else if code != report.ExitNonConformant {
				missed = append(missed, b)
			}
		}
		left = missed
		fmt.Printf("--%s catches %d of %d\n", depth, total-len(left), total)
	}
	return nil
}

// suitesByProgram maps each binary to the --suite value that tests it.
var suitesByProgram = map[string]string{"kube-apiserver": "allocation,apischema", "kube-proxy": "proxy"}

// linkLabBinaries adds symbolic links in work/bin to the lab's other binaries, which get no bugs.
func (o *options) linkLabBinaries() error {
	dir, err := filepath.Abs(o.labBinDir)
	entries, unreadable := os.ReadDir(o.labBinDir)
	if err = errors.Join(err, unreadable, os.MkdirAll(filepath.Join(o.workDir, "bin"), 0o755)); err != nil {
		return fmt.Errorf("-servers: %w; `conformance lab build` prints such a directory", err)
	}
	for _, e := range entries {
		if suitesByProgram[e.Name()] != "" || filepath.Ext(e.Name()) != "" {
			continue
		}
		if err := os.Symlink(filepath.Join(dir, e.Name()), filepath.Join(o.workDir, "bin", e.Name())); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return nil
}

// runAgainstBug enables only b, and runs the suites that test its binary until the first failure. It prints and returns the exit code.
func (o *options) runAgainstBug(ctx context.Context, b bug, depth string) (int, error) {
	bin, dir := filepath.Join(o.workDir, "bin"), filepath.Join(o.workDir, depth, b.Name)
	if err := enableBugs(bin, b); err != nil {
		return 0, err
	}
	cmd := exec.Command(o.conformanceBinary, "run", "--tier=lab", "--"+depth, "--fail-fast", "--seed=1", "--kubernetes-bin-dir", bin, "--report-dir", dir) // no context, so that the run can clean up after Ctrl-C
	if suites := suitesByProgram[b.Program]; suites != "" {
		if strings.HasPrefix(depth, "explore=") {
			suites = strings.TrimSuffix(suites, ",apischema") // it has no search
		}
		cmd.Args = append(cmd.Args, "--suite", suites)
	}
	began := time.Now()
	output, failed := cmd.CombinedOutput()
	r, err := report.Open(dir)
	if err != nil || cmd.ProcessState.ExitCode() != r.ExitCode() {
		return 0, fmt.Errorf("%s: %w\n%s", b.Name, errors.Join(failed, err), output)
	}
	fmt.Printf("%-50s --%s exits %d after %.0f s  %s\n", b.Name, depth, r.ExitCode(), time.Since(began).Seconds(), r.RootsLine())
	return r.ExitCode(), ctx.Err()
}
