package cli

import (
	"strings"
	"testing"
)

func TestHelpShowsBooleanFlagsWithoutAValue(t *testing.T) {
	t.Parallel()
	for _, args := range []string{"run --help all", "report diff --help", "cleanup --help"} {
		if text := expectExit(t, t.TempDir(), 0, args); !strings.Contains(text, "--") || strings.Contains(text, "true|false") {
			t.Errorf("%s:\n%s", args, text)
		}
	}
}
