package cli

import (
	"errors"
	"slices"

	"github.com/service-conformance/conformance/internal/tier/lab/process"
	"github.com/service-conformance/conformance/internal/util/scratch"
)

// removeLeftovers removes the temporary files and processes that this user's killed runs left on this machine, and returns
// the removed paths. If no Docker engine responds, kind clusters remain and the error lists them. Only commands that
// need an engine, or that clean up, show that error.
func removeLeftovers() ([]string, error) {
	removed, err := process.Sweep()
	more, left := scratch.Sweep()
	return slices.Concat(removed, more), errors.Join(err, left)
}
