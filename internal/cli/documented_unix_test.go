//go:build unix

package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

type documentedCommand struct {
	position string // file:line
	line     string // the command text, with its continuation lines
}

// documentedCommands returns the lines that start with "$ " in the console blocks of all Markdown files, with their continuation lines.
func documentedCommands(t *testing.T) (all []documentedCommand) {
	t.Helper()
	root := filepath.Join("..", "..")
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if name := d.Name(); d.IsDir() && path != root && (strings.HasPrefix(name, ".") || slices.Contains([]string{"node_modules", "conformance-report", "candidates"}, name)) {
			return filepath.SkipDir
		}
		if filepath.Ext(path) != ".md" || d.IsDir() {
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		inBlock, goesOn := false, false
		for i, line := range strings.Split(string(text), "\n") {
			line = strings.TrimSpace(line)
			switch {
			case strings.HasPrefix(line, "```"):
				inBlock, goesOn = line == "```console", false
			case inBlock && goesOn:
				all[len(all)-1].line += "\n" + line
				goesOn = strings.HasSuffix(line, `\`)
			case inBlock && strings.HasPrefix(line, "$ "):
				all = append(all, documentedCommand{fmt.Sprintf("%s:%d", path, i+1), line[2:]})
				goesOn = strings.HasSuffix(line, `\`)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// extractCommandCalls evaluates d in bash, and returns the arguments of each call of conformance or make. It runs no program.
func extractCommandCalls(t *testing.T, d documentedCommand) (all [][]string) {
	t.Helper()
	const script = `conformance() { printf '%s\0' conformance "$@" '' >&3; }
make() { printf '%s\0' make "$@" '' >&3; }
command_not_found_handle() { return 0; }
exec 3>calls
PATH=/nowhere
`
	dir := t.TempDir()
	shell := exec.CommandContext(t.Context(), "bash", "-c", script+strings.ReplaceAll(d.line, "bin/conformance", "conformance"))
	shell.Dir, shell.Env = dir, []string{"HOME=" + dir, "ARTIFACTS=" + dir}
	out, err := shell.CombinedOutput()
	if exit := (*exec.ExitError)(nil); err != nil && !errors.As(err, &exit) || strings.Contains(string(out), "syntax error") {
		t.Errorf("%s: %s: %v\n%s", d.position, d.line, err, out)
	}
	recorded, err := os.ReadFile(filepath.Join(dir, "calls"))
	if err != nil {
		t.Fatal(err)
	}
	var call []string
	for word := range strings.SplitSeq(string(recorded), "\x00") {
		if word != "" {
			call = append(call, word)
		} else if len(call) > 0 {
			all, call = append(all, call), nil
		}
	}
	return all
}

var makeTargetPattern = regexp.MustCompile(`(?m)^([a-z-]+):`)

// Every command in the documentation must be a make target, or a conformance command with valid flags.
func TestDocumentedCommandsExist(t *testing.T) {
	t.Parallel()
	makefile, err := os.ReadFile(filepath.Join("..", "..", "Makefile"))
	if err != nil {
		t.Fatal(err)
	}
	var targets []string
	for _, m := range makeTargetPattern.FindAllStringSubmatch(string(makefile), -1) {
		targets = append(targets, m[1])
	}
	ofProgram := 0
	for _, d := range documentedCommands(t) {
		for _, call := range extractCommandCalls(t, d) {
			if call[0] == "make" {
				for _, target := range call[1:] {
					if !strings.Contains(target, "=") && !slices.Contains(targets, target) {
						t.Errorf("%s: make has no target %s", d.position, target)
					}
				}
				continue
			}
			ofProgram++
			cmd, args, err := newRoot().Find(call[1:])
			if err == nil {
				err = cmd.ParseFlags(args)
			}
			if err == nil && cmd.Args != nil {
				err = cmd.Args(cmd, cmd.Flags().Args())
			}
			if err != nil && !errors.Is(err, pflag.ErrHelp) {
				t.Errorf("%s: %s: %v", d.position, strings.Join(call, " "), err)
			}
		}
	}
	if ofProgram < 30 {
		t.Errorf("only %d commands of this program were found in the documents", ofProgram)
	}
}

// The test runs, exactly as written, each documented command that needs no cluster. It omits selftest, which CI runs in a separate step.
func TestDocumentedCommandsWork(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	needs := []string{"--tier", "--context", "--kubeconfig", "--implementation", "--sign", "--config"}
	done, dir := map[string]bool{"conformance run": true}, t.TempDir() // skip the plain `conformance run`, which make test already runs
	mustWriteFile(t, filepath.Join(dir, "baseline.yaml"), "")          // the guide writes it from runs that need a cluster
	for _, d := range documentedCommands(t) {
		for _, call := range extractCommandCalls(t, d) {
			text := strings.Join(call, " ")
			alone := len(call) > 1 && slices.Contains([]string{"run", "list", "doctor", "explain", "version"}, call[1])
			if len(call) > 3 && call[1] == "report" { // `conformance report` can run only if an earlier command wrote its input file
				_, err := os.Stat(filepath.Join(dir, call[3]))
				alone = err == nil
			}
			if !alone || done[text] || slices.ContainsFunc(needs, func(flag string) bool { return strings.Contains(text, flag) }) {
				continue
			}
			done[text] = true
			_, stderr, code := runConformance(t, dir, call[1:]...)
			faulty := call[1] == "run" && strings.Contains(text, "--fault")
			if want := map[bool]int{false: report.ExitConformant, true: report.ExitNonConformant}[faulty]; code != want {
				t.Errorf("%s: %s: exit code %d, want %d\n%s", d.position, text, code, want, stderr)
			}
		}
	}
	if len(done) < 5 {
		t.Errorf("only %d commands were run", len(done))
	}
}
