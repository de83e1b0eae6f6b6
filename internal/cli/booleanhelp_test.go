package cli

import (
	"strings"
	"testing"
)

func TestHelpShowsBooleanFlagsWithoutAValue(t *testing.T) {
	t.Parallel()
	for _, args := range []string{"run --help all", "report diff --help", "cleanup --help"} {
		if text := expectExitAndOutput(t, t.TempDir(), 0, "--", strings.Fields(args)...); strings.Contains(text, "true|false") {
			t.Errorf("%s:\n%s", args, text)
		}
	}
}
