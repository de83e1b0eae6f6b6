// Package runner has the selection of checks that gotest.Options embeds.
package runner

import "github.com/service-conformance/conformance/internal/run/runner"

// Selection says which checks run, and what the implementation claims. The zero value selects every check that is not slow.
type Selection = runner.Selection
