// Package dns compares the DNS records of the reference and of a real implementation. Start at Random, which generates a
// scenario, and Observer, which compares the answers.
package dns

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/selfcheck/differential/pair"
)

// Patience is how long the real DNS server may take to serve the records of a new scenario state.
const Patience = 5 * time.Second

// Parse reads a saved scenario.
func Parse(data []byte) (scenario.Scenario, error) {
	s, err := scenario.Parse(data)
	if err == nil && slices.ContainsFunc(s.States, func(state scenario.State) bool { return len(state.Probes) > 0 }) {
		err = errors.New("it has probes: replay it with differential traffic")
	}
	return s, err
}

// Observer implements pair.Observer.
type Observer struct{}

// Prepare does nothing. The endpoints need no pods, because only DNS queries are sent.
func (Observer) Prepare(context.Context, *pair.Side) error { return nil }

// ForReference returns the scenario unchanged.
func (Observer) ForReference(s scenario.Scenario) scenario.Scenario { return s }

// Compare sends the state's queries to both sides. It retries the real side until only tolerated differences are left, for at most the given duration.
func (Observer) Compare(ctx context.Context, reference, other pair.Placed, state *scenario.State, patience time.Duration) ([]pair.Difference, error) {
	want, err := resolveAll(ctx, reference, state.Questions)
	if err != nil {
		return nil, err
	}
	for began := time.Now(); ; {
		late := time.Since(began) >= patience
		got, err := resolveAll(ctx, other, state.Questions)
		if err != nil {
			return nil, err
		}
		var differences []pair.Difference
		for i, q := range state.Questions {
			if want[i] != got[i] {
				differences = append(differences, (&mismatch{q, serviceKind(reference.Stored()[q.Service]), want[i], got[i]}).difference())
			}
		}
		if late || !slices.ContainsFunc(differences, func(d pair.Difference) bool { return d.Tolerated == "" }) {
			return differences, nil
		}
		if err := pair.Pause(ctx, patience/100); err != nil {
			return nil, err
		}
	}
}

// serviceKind returns the kind of a stored Service, or "" for nil. The stored kind differs from the scenario's if an update was rejected.
func serviceKind(svc *corev1.Service) scenario.Kind {
	switch {
	case svc == nil:
		return ""
	case svc.Spec.Type == corev1.ServiceTypeExternalName:
		return scenario.ExternalName
	case svc.Spec.ClusterIP == corev1.ClusterIPNone:
		return scenario.Headless
	}
	return scenario.Virtual
}

// mismatch is a DNS query that the reference and the real implementation answer differently.
type mismatch struct {
	Question        scenario.Question
	Kind            scenario.Kind
	Reference, Real string
}

var numberOrAddressPattern = regexp.MustCompile(`[0-9a-f.:-]*\d[0-9a-f.:-]*`)

func (m *mismatch) difference() pair.Difference {
	test := fmt.Sprintf("%s, %s", cmp.Or(m.Kind, "no Service"), m.Question.Type)
	if m.Question.Below != "" {
		test += " below the name"
	}
	d := pair.Difference{
		Test: m.Question, Reference: m.Reference, Real: m.Real,
		Kind: pair.Classify(test, numberOrAddressPattern.ReplaceAllString(m.Reference, "#"), numberOrAddressPattern.ReplaceAllString(m.Real, "#")),
	}
	if t := toleranceOf(m); t != nil {
		d.Tolerated = t.Name
	}
	return d
}

// resolveAll resolves the questions on one side, and returns each answer as text that can be compared with the other side's.
func resolveAll(ctx context.Context, p pair.Placed, questions []scenario.Question) ([]string, error) {
	texts := make([]string, len(questions))
	var asked []candidate.Question
	var indexes []int
	for i, q := range questions {
		texts[i] = "no such address"
		if question, exists := p.Question(q); exists {
			asked, indexes = append(asked, question), append(indexes, i)
		}
	}
	answers, err := p.Plane.Resolve(ctx, asked)
	for k, a := range answers {
		texts[indexes[k]] = describeAnswer(p, asked[k], a)
	}
	return texts, err
}

// describeAnswer formats a DNS answer. It masks the values that each side chooses freely: cluster IPs and generated endpoint names.
func describeAnswer(p pair.Placed, q candidate.Question, a candidate.Resolution) string {
	if a.Said != candidate.Found {
		return string(a.Said)
	}
	var all []string
	for _, r := range a.Records {
		text := string(r.Type) + " "
		if !strings.EqualFold(r.Name, q.Name) {
			text = r.Name + " " + text
		}
		switch r.Type {
		case candidate.A, candidate.AAAA:
			text += maskClusterIP(p, r.Address)
		case candidate.SRV:
			text += fmt.Sprintf("%s:%d", maskGeneratedName(r.Target), r.Port)
		case candidate.TXT:
			text += r.Text
		default:
			text += maskGeneratedName(r.Target)
		}
		all = append(all, text)
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

func maskClusterIP(p pair.Placed, a netip.Addr) string {
	for id, svc := range p.Stored() {
		if i := slices.Index(svc.Spec.ClusterIPs, a.String()); i >= 0 {
			return fmt.Sprintf("cluster IP %d of Service %d", i, id)
		}
	}
	return a.String()
}

func maskGeneratedName(name string) string {
	first, rest, _ := strings.Cut(name, ".")
	if strings.HasPrefix(first, "198-") || strings.HasPrefix(first, "2001-") {
		return "(a name)." + rest
	}
	return name
}
