package selftest

import (
	"encoding/json"
	"errors"
	"slices"

	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/spec"
)

// ReadCard reads the selftest.json of a self-test that can be resumed.
func ReadCard(data []byte) (*Card, error) {
	var c Card
	if err := json.Unmarshal(data, &c); err != nil {
		return nil, err
	}
	if c.Precision == 0 {
		return nil, errors.New("it has no precision, as after --quick")
	}
	return &c, nil
}

// carryOver copies the flawless results of an earlier self-test, and returns what is left to try.
func (c *Card) carryOver(o Options) Options {
	if o.Earlier == nil {
		return o
	}
	c.SeenToFail = o.Earlier.SeenToFail
	o.Faults = slices.DeleteFunc(slices.Clone(o.Faults), func(f *fault.Fault) bool {
		i := slices.IndexFunc(o.Earlier.Faults, func(s Score) bool { return s.flawlessFor(f) })
		if i >= 0 {
			score := o.Earlier.Faults[i]
			score.Fault = f
			c.Faults = append(c.Faults, score)
		}
		return i >= 0
	})
	c.CarriedOver = len(c.Faults)
	o.Without = slices.DeleteFunc(slices.Clone(o.Without), func(without string) bool {
		i := slices.IndexFunc(o.Earlier.Ablations, func(a Ablation) bool { return a.Without == without && a.Problem == "" })
		if i >= 0 {
			c.Ablations = append(c.Ablations, o.Earlier.Ablations[i])
		}
		return i >= 0
	})
	o.Declarations = slices.DeleteFunc(slices.Clone(o.Declarations), func(d spec.Declarable) bool {
		values := slices.DeleteFunc(slices.Clone(o.Earlier.Declared), func(v DeclaredValue) bool { return v.Declaration != d })
		if len(values) == 0 || slices.ContainsFunc(values, func(v DeclaredValue) bool { return v.Problem != "" }) {
			return false
		}
		c.Declared = append(c.Declared, values...)
		return true
	})
	return o
}

// flawlessFor reports whether this is a score of the fault, with today's targets, that leaves nothing to improve.
func (s *Score) flawlessFor(f *fault.Fault) bool {
	return s.Fault != nil && s.Name == f.Name && slices.Equal(s.Breaks, f.Breaks) &&
		s.Problem == "" && len(s.Unseen) == 0 && len(s.others()) == 0 && len(s.coreCost(spec.Default())) == 0
}
