// Package pair runs a scenario on the reference and on a real implementation, and reports where they differ. Start at
// Pair.Compare. An Observer decides what is compared.
package pair

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// Observer compares one kind of behavior, such as traffic or DNS, between the reference and the real implementation.
type Observer interface {
	// Prepare starts anything that the observer needs, such as pods, on one of the two implementations.
	Prepare(ctx context.Context, side *Side) error
	// ForReference returns the variant of a scenario that runs on the reference implementation.
	ForReference(scenario.Scenario) scenario.Scenario
	// Compare tests a scenario state that was applied to both sides. The parameter patience is how long the real side may take to converge.
	Compare(ctx context.Context, reference, other Placed, state *scenario.State, patience time.Duration) ([]Difference, error)
}

// Side is one of the two implementations being compared. Nothing else may use it during the comparison.
type Side struct {
	Name  string
	Plane candidate.DataPlane
	scenario.Environment
	hasVirtualClock bool
}

// Placed is a scenario bound to the addresses and nodes of one side.
type Placed struct {
	*Side
	*scenario.Applier
}

// Difference is a test that has different results on the two sides.
type Difference struct {
	// State is the index of the scenario's state. Test is a scenario.Probe, a scenario.Question, or a description of a write.
	State int
	Test  any
	// Reference and Real are the results. Kind describes the difference without details that vary between inputs.
	Reference, Real, Kind string
	// Tolerated is the name of the tolerance (an accepted, known difference) that covers this difference, or is empty.
	Tolerated string
}

func (d Difference) String() string {
	return fmt.Sprintf("state %d, %s\n  reference: %s\n  real:      %s", d.State, d.Test, d.Reference, d.Real)
}

// Class implements random.Difference.
func (d Difference) Class() string { return d.Kind }

// Tolerance implements random.Difference.
func (d Difference) Tolerance() string { return d.Tolerated }

// Pair holds the reference implementation and the real one. Its methods are safe for concurrent use.
type Pair struct {
	observer           Observer
	reference, real    *Side
	convergenceTimeout time.Duration
	// Tests counts the traffic probes and DNS queries compared so far.
	Tests atomic.Int64
}

// New returns a Pair that compares two implementations, which this program must have started.
func New(ctx context.Context, observer Observer, reference, other candidate.Candidate, patience time.Duration) (p *Pair, err error) {
	p = &Pair{observer: observer, convergenceTimeout: patience}
	if p.reference, err = newSide(ctx, "reference", reference, observer); err == nil {
		p.real, err = newSide(ctx, "lab", other, observer)
	}
	return p, err
}

func newSide(ctx context.Context, name string, of candidate.Candidate, observer Observer) (*Side, error) {
	plane, err := of.DataPlane(ctx, candidate.DataPlaneRequest{DualStack: true})
	if err != nil {
		return nil, err
	}
	a := plane.Access()
	config := &rest.Config{Host: a.URL, BearerToken: a.Token, QPS: -1, TLSClientConfig: rest.TLSClientConfig{CAData: a.CA}, WarningHandler: rest.NoWarnings{}}
	if a.Direct != nil {
		config.Transport, config.TLSClientConfig = a.Direct, rest.TLSClientConfig{}
	}
	api, err := apiclient.New(config)
	if err != nil {
		return nil, err
	}
	what := of.Describe()
	side := &Side{Name: name, Plane: plane, hasVirtualClock: what.Has(spec.VirtualClock), Environment: scenario.Environment{
		API: api, Namespace: "differential", Nodes: [scenario.Nodes]candidate.Node(plane.Nodes()), Externals: plane.ExternalAddresses(),
	}}
	_, err = api.CoreV1().Namespaces().Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: side.Namespace}}, metav1.CreateOptions{})
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return nil, err
	}
	return side, observer.Prepare(ctx, side)
}

// Compare runs a scenario up to the first state with a difference that is not tolerated. An error means that the environment failed.
func (p *Pair) Compare(ctx context.Context, slot int, s scenario.Scenario) (differences []Difference, err error) {
	sides := [2]Placed{{p.reference, p.reference.Place(slot, p.observer.ForReference(s))}, {p.real, p.real.Place(slot, s)}}
	defer func() {
		for _, side := range sides {
			err = errors.Join(err, side.Remove(context.WithoutCancel(ctx)))
		}
	}()
	for index := range s.States {
		found, err := p.compareState(ctx, sides, &s.States[index], index)
		if err != nil {
			return nil, fmt.Errorf("state %d: %w", index, err)
		}
		for _, d := range found {
			d.State = index
			differences = append(differences, d)
		}
		if slices.ContainsFunc(found, func(d Difference) bool { return d.Tolerated == "" }) {
			break
		}
	}
	return differences, nil
}

func (p *Pair) compareState(ctx context.Context, sides [2]Placed, state *scenario.State, index int) ([]Difference, error) {
	var codes [2][scenario.MaxServices]int32
	for i, side := range sides {
		rejected, err := side.Apply(ctx, index)
		if err == nil && side.hasVirtualClock {
			err = side.Plane.Pass(ctx, time.Minute)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", side.Name, err)
		}
		for id, status := range rejected {
			codes[i][id] = status.ErrStatus.Code
		}
	}
	for id := range scenario.MaxServices {
		if codes[0][id] != codes[1][id] {
			d := Difference{Test: fmt.Sprintf("a write of Service %d", id)}
			d.Reference, d.Real = fmt.Sprint("HTTP ", max(codes[0][id], http.StatusOK)), fmt.Sprint("HTTP ", max(codes[1][id], http.StatusOK))
			d.Kind = Classify("a write", d.Reference, d.Real)
			return []Difference{d}, nil
		}
	}
	p.Tests.Add(int64(len(state.Probes) + len(state.Questions)))
	return p.observer.Compare(ctx, sides[0], sides[1], state, p.convergenceTimeout)
}

// Classify returns a Difference.Kind, given a description of the test and the results of both implementations.
func Classify(test, reference, other string) string {
	return fmt.Sprintf("%s: %s on the reference, %s on the real one", test, reference, other)
}

// shrinkConcurrency is the number of smaller scenarios that are compared at a time.
const shrinkConcurrency = 8

// Shrink reduces s to the smallest scenario it can find that shows a difference of the same kind as d. If ctx ends, it returns the best so far.
// No other comparison may run meanwhile, because Shrink itself calls Compare with the slot numbers 0 to shrinkConcurrency-1.
func (p *Pair) Shrink(ctx context.Context, s scenario.Scenario, d Difference) (_ scenario.Scenario, _ Difference, err error) {
	s, d = scenario.Shrink(s.Focus(d.State, d.Test), d, shrinkConcurrency, func(_, _ scenario.Scenario) bool { return true }, func(candidates []scenario.Scenario) []*Difference {
		results, errs := make([]*Difference, len(candidates)), make([]error, len(candidates))
		var running sync.WaitGroup
		for i, smaller := range candidates {
			running.Go(func() {
				var found []Difference
				found, errs[i] = p.Compare(ctx, i, smaller)
				if k := slices.IndexFunc(found, func(f Difference) bool { return f.Kind == d.Kind && f.Tolerated == "" }); k >= 0 {
					results[i] = &found[k]
				}
			})
		}
		running.Wait()
		if ctx.Err() != nil {
			return nil
		}
		if err = errors.Join(errs...); err != nil {
			return nil
		}
		return results
	})
	return s, d, err
}

// Commands returns shell commands that reproduce a difference on the real side.
func (p *Pair) Commands(s scenario.Scenario, d Difference) string {
	commands := p.real.Commands(0, s)
	if q, ok := d.Test.(scenario.Question); ok && q.Of == scenario.OfName {
		asked, _ := p.real.Place(0, scenario.Scenario{States: s.States[d.State:]}).Question(q)
		commands = append(commands, fmt.Sprintf("dig %s %s.cluster.local.", asked.Type, asked.Name))
	}
	return strings.Join(commands, "\n") + "\n"
}

// Pause sleeps for d, or returns an error if ctx ends first.
func Pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
