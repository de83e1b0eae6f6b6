package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/buildversion"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/tier/reference"
)

// explainOmittedPaths prints the traffic paths that the checks of requirement id cannot test on a cluster with two nodes and no
// external client that routes to it. It finds them by running the checks against a reference with those limits.
func explainOmittedPaths(ctx context.Context, out io.Writer, id spec.ID, language string) error {
	c, err := reference.New(reference.Options{Seed: 1, Lacks: []spec.Capability{spec.ThreeNodes, spec.RoutedClient}})
	if err != nil {
		return harnessError("%w", err)
	}
	var omitted []result.Omission
	err = runner.Run(ctx, runner.Options{
		Selection: runner.Selection{Focus: []string{string(id)}}, Candidate: c, Parallel: 1, Seed: 1, Version: buildversion.String(),
		Sink: func(e result.Event) {
			if e.Result == nil {
				return
			}
			for _, o := range e.Result.Omitted {
				if !slices.Contains(omitted, o) {
					omitted = append(omitted, o)
				}
			}
		},
	})
	if len(omitted) > 0 {
		fmt.Fprintln(out, "\n"+words.In(language, "explain-left-out"))
	}
	for _, o := range omitted {
		fmt.Fprintf(out, "  %s: %s (%s)\n", o.Path, o.Reason, o.TestedBy)
	}
	return errors.Join(err, c.Close(context.WithoutCancel(ctx)))
}
