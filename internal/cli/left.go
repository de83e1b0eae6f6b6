package cli

import (
	"errors"
	"slices"

	"github.com/service-conformance/conformance/internal/tier/lab/process"
	"github.com/service-conformance/conformance/internal/util/scratch"
)

// removeLeftovers removes the temporary files and processes that this user's killed runs left on this machine, and returns
// the removed paths. If no Docker engine responds, leftover kind clusters remain and the error lists them. A caller should
// show that error only if it needs Docker or is the cleanup command.
func removeLeftovers() ([]string, error) {
	removed, err := process.Sweep()
	more, left := scratch.Sweep()
	return slices.Concat(removed, more), errors.Join(err, left)
}
