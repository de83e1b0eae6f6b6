package cli

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"

	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/reference/apiserver"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/selfcheck/differential"
	"github.com/service-conformance/conformance/internal/selfcheck/differential/random"
	"github.com/service-conformance/conformance/internal/tier/lab"
)

// sequenceSuite is a differential test that sends sequences of API requests to the reference and to kube-apiserver.
type sequenceSuite struct {
	// filePrefix is the prefix of the names of saved files. version is the Kubernetes version.
	filePrefix, version string
	generate            func(*rand.Rand) differential.Story
	compare             func(*differential.Pair, context.Context, int, differential.Story) ([]differential.Told, error)
	shrink              func(*differential.Pair, context.Context, int, differential.Story, differential.Told) (differential.Story, differential.Told, error)
	// prepare, if set, is called once before the first sequence.
	prepare    func(*differential.Pair, context.Context) error
	reference  apiserver.Options
	lab        lab.Options
	tolerances []differential.Tolerance
}

func (t *sequenceSuite) run(ctx context.Context, out io.Writer, f *randomFlags, files []string) error {
	inputs, err := readInputs(files, differential.ParseStory)
	if err != nil {
		return usage("%w", err)
	}
	if err := f.validate(files); err != nil {
		return err
	}
	t.reference.ServiceCIDRs, t.reference.Version, t.reference.Seed, t.lab.Version = differential.Ranges(), t.version, f.seed, t.version
	ref, err := apiserver.New(t.reference)
	if err != nil {
		return harnessError("start the reference: %w", err)
	}
	if err := ref.Start(); err != nil {
		return harnessError("%w", err)
	}
	defer func() { _ = ref.Close() }() // an error does not matter, because an in-process server leaves nothing behind
	other, err := openLab(ctx, out, t.lab)
	if err != nil {
		return err
	}
	defer pipeline.Close(other)
	cp, err := other.ControlPlane(ctx, candidate.Request{ServiceCIDRs: differential.Ranges(), Exclusive: true})
	if err != nil {
		return incompleteComparisonError(ctx, err)
	}
	defer cp.Release()
	server, err := differentialServerFor(cp.Access())
	if err != nil {
		return harnessError("%w", err)
	}
	pair := &differential.Pair{Reference: differential.Server{Client: &http.Client{Transport: ref}, URL: ref.URL(), Reference: true}, Real: server}
	if t.prepare != nil {
		if err := t.prepare(pair, ctx); err != nil {
			return incompleteComparisonError(ctx, err)
		}
	}
	s := differentialTest[differential.Story, differential.Told]{
		Test: random.Test[differential.Story, differential.Told]{
			Make: t.generate, Slots: differential.Slots,
			Compare: func(ctx context.Context, slot int, sequence differential.Story) ([]differential.Told, error) {
				return t.compare(pair, ctx, slot, sequence)
			},
		},
		filePrefix: t.filePrefix, describeWork: func() string { return fmt.Sprintf("%d requests", pair.Requests.Load()) },
		shrink: func(ctx context.Context, sequence differential.Story, d differential.Told) (differential.Story, differential.Told, error) {
			return t.shrink(pair, ctx, 0, sequence, d)
		},
		reproCommands: func(sequence differential.Story, _ differential.Told) (string, error) {
			return curlCommands(sequence), nil
		},
	}
	for _, t := range t.tolerances {
		s.toleratedKinds = append(s.toleratedKinds, [2]string{t.Name, t.Why})
	}
	return s.compare(ctx, out, f, other, files, inputs)
}

func printComparisonHeader(out io.Writer, labCandidate candidate.Candidate, f *randomFlags) {
	what := labCandidate.Describe()
	fmt.Fprintf(out, "comparing the reference with %s, seed %d, starting at input %d\n", pipeline.Title(&what, nil), f.seed, f.firstInput)
}

func curlCommands(s differential.Story) string {
	var b strings.Builder
	for _, r := range s.Steps {
		method, path, _ := strings.Cut(r.Request, " ")
		fmt.Fprintf(&b, "curl -X %s \"$SERVER%s\"", method, path)
		if r.Accept != "" {
			fmt.Fprintf(&b, " -H 'Accept: %s'", r.Accept)
		}
		if r.Body != "" {
			fmt.Fprintf(&b, " -H 'Content-Type: %s' -d '%s'", r.Type, strings.ReplaceAll(r.Body, "'", `'\''`))
		}
		b.WriteByte('\n')
	}
	return b.String()
}

func differentialServerFor(a candidate.Access) (differential.Server, error) {
	client, err := rest.HTTPClientFor(&rest.Config{Host: a.URL, BearerToken: a.Token, TLSClientConfig: rest.TLSClientConfig{CAData: a.CA}})
	return differential.Server{Client: client, URL: a.URL}, err
}
