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

type scenarioSuite struct {
	// name is the prefix of saved files. tests is the plural noun for what is sent, such as "probes".
	name, tests string
	observer    pair.Observer
	random      func(*rand.Rand) scenario.Scenario
	patience    time.Duration
	tolerated   [][2]string
}

func (s *scenarioSuite) run(ctx context.Context, out io.Writer, f *randomFlags, o lab.Options, files []string, inputs []scenario.Scenario) error {
	return f.withReferenceAndLab(ctx, out, o, func(ref, other candidate.Candidate) error {
		p, err := pair.New(ctx, s.observer, ref, other, s.patience)
		if err != nil {
			return incomplete(ctx, err)
		}
		test := suite[scenario.Scenario, pair.Difference]{
			Test: random.Test[scenario.Scenario, pair.Difference]{Make: s.random, Compare: p.Compare, Slots: scenario.Slots},
			name: s.name, shrink: p.Shrink, tolerated: s.tolerated,
			sent:     func() string { return fmt.Sprint(p.Tests.Load(), " ", s.tests) },
			commands: func(input scenario.Scenario, d pair.Difference) (string, error) { return p.Commands(input, d), nil },
		}
		return test.compare(ctx, out, f, other, files, inputs)
	})
}
