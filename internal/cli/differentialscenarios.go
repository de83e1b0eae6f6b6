package cli

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/selfcheck/differential/pair"
	"github.com/service-conformance/conformance/internal/selfcheck/differential/random"
	"github.com/service-conformance/conformance/internal/tier/lab"
)

// scenarioSuite is a differential test that creates random Services in the reference and in a lab, and compares their traffic or DNS.
type scenarioSuite struct {
	// filePrefix is the prefix of the names of saved files. sentNoun is the summary's word for what was sent, such as "probes".
	filePrefix, sentNoun string
	observer             pair.Observer
	generate             func(*rand.Rand) scenario.Scenario
	convergenceTimeout   time.Duration
	// toleratedKinds lists the accepted kinds of difference, each as a name and a reason.
	toleratedKinds [][2]string
}

func (s *scenarioSuite) run(ctx context.Context, out io.Writer, f *randomFlags, o lab.Options, files []string, inputs []scenario.Scenario) error {
	return f.withReferenceAndLab(ctx, out, o, func(ref, other candidate.Candidate) error {
		p, err := pair.New(ctx, s.observer, ref, other, s.convergenceTimeout)
		if err != nil {
			return incompleteComparisonError(ctx, err)
		}
		test := differentialTest[scenario.Scenario, pair.Difference]{
			Test:       random.Test[scenario.Scenario, pair.Difference]{Make: s.generate, Compare: p.Compare, Slots: scenario.Slots},
			filePrefix: s.filePrefix, shrink: p.Shrink, toleratedKinds: s.toleratedKinds,
			describeWork:  func() string { return fmt.Sprint(p.Tests.Load(), " ", s.sentNoun) },
			reproCommands: func(input scenario.Scenario, d pair.Difference) (string, error) { return p.Commands(input, d), nil },
		}
		return test.compare(ctx, out, f, other, files, inputs)
	})
}
