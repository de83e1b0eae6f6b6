package cli

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/tier/agent/image"
)

// listCommandsAndFlags lists every command and flag, including hidden ones, one per line.
func listCommandsAndFlags(cmd *cobra.Command) []string {
	lines := []string{cmd.CommandPath()}
	describe := func(f *pflag.Flag) {
		value := f.DefValue
		switch {
		case value == image.Reference(check.BuildVersion()):
			value = image.Reference("VERSION")
		case cmd.Name() == "selftest" && value == strconv.Itoa(4*runtime.NumCPU()):
			value = "4 per CPU"
		}
		line := fmt.Sprintf("%s --%s %s default=%q", cmd.CommandPath(), f.Name, f.Value.Type(), value)
		if f.NoOptDefVal != "" {
			line += " bare=" + f.NoOptDefVal
		}
		lines = append(lines, line)
		if f.Shorthand != "" {
			lines = append(lines, fmt.Sprintf("%s -%s --%s", cmd.CommandPath(), f.Shorthand, f.Name))
		}
	}
	cmd.LocalFlags().VisitAll(describe)
	cmd.InheritedFlags().VisitAll(describe)
	for _, sub := range cmd.Commands() {
		lines = append(lines, listCommandsAndFlags(sub)...)
	}
	return lines
}

func TestReleasedCommandsAndFlagsRemain(t *testing.T) {
	current := listCommandsAndFlags(newRoot())
	if path := os.Getenv("WRITE_COMMANDS"); path != "" { // set by `make compat-baseline`
		if err := os.WriteFile(path, []byte(strings.Join(current, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	released, err := os.ReadFile("testdata/released/commands.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.SplitSeq(strings.TrimSpace(string(released)), "\n") {
		if !slices.Contains(current, line) {
			t.Errorf("removed or changed since the release: %s", line)
		}
	}
}
