package plan

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
)

// Compose combines changes into one request, as kubectl apply and Helm do. Each part must apply to the result of the earlier parts.
// Whether the combination is valid depends on the Service; see writes.Write.Valid.
func Compose(parts ...*Change) *Change {
	if len(parts) == 1 {
		return parts[0]
	}
	c := &Change{parts: parts, verbs: UpdateVerbs}
	var names []string
	for _, part := range parts {
		names, c.Needs, c.DualStack = append(names, part.Name), append(c.Needs, part.Needs...), c.DualStack || part.DualStack
		c.verbs = slices.DeleteFunc(slices.Clone(c.verbs), func(v Verb) bool { return !slices.Contains(part.Verbs(), v) })
	}
	c.Name = strings.Join(names, " and ")
	// If a server need not accept one part (its requirement is not a MUST), then rejecting the whole request breaks only that part's requirements.
	if i := slices.IndexFunc(parts, func(p *Change) bool { return spec.Default().Get(p.Needs[0]).Level != spec.Must }); i >= 0 {
		c.Needs = parts[i].Needs
	}
	c.precondition = func(manifest *corev1.Service) bool {
		s := manifest.DeepCopy()
		return !slices.ContainsFunc(parts, func(part *Change) bool {
			if !part.precondition(s) {
				return true
			}
			part.edit(s, PlaceholdersFor(manifest))
			return false
		})
	}
	c.edit = func(s *corev1.Service, e *Env) {
		for _, part := range parts {
			part.edit(s, e.envForPart(part))
		}
	}
	return c
}

// envForPart returns a copy of e that gives this part of a composed change a different new node port than the other parts.
func (e *Env) envForPart(part *Change) *Env {
	own := *e
	own.Port = func(purpose string) int32 {
		if purpose == New {
			purpose += " " + part.Name
		}
		return e.Port(purpose)
	}
	return &own
}

// Parts returns the changes that c is composed of, or c itself.
func (c *Change) Parts() []*Change {
	if c.parts == nil {
		return []*Change{c}
	}
	return c.parts
}

// Composed reports whether the change has several parts.
func (c *Change) Composed() bool { return c.parts != nil }

// Includes reports whether the given change is one of the parts of c. A change that is not composed is its own only part.
func (c *Change) Includes(part *Change) bool { return slices.Contains(c.Parts(), part) }

// Simpler returns the cases that differ from c in one way that makes a failure easier to read: without one of its changes, as a
// merge patch, without the optional fields (Options), or as a real write instead of a dry run.
func (c Case) Simpler() (simpler []Case) {
	add := func(change func(*Case)) {
		s := c
		s.Lead = nil
		change(&s)
		simpler = append(simpler, s)
	}
	for i := range c.Change.parts {
		rest := Compose(slices.Delete(slices.Clone(c.Change.parts), i, i+1)...)
		if c.Kind == nil || rest.AppliesTo(c.Kind.Manifest(Placeholders())) { // a random step has no Kind; it is skipped later if the change does not apply
			add(func(s *Case) { s.Change = rest })
		}
	}
	if c.Change.Composed() && c.Verb != MergePatch && c.Obstacle != OtherManager && slices.Contains(c.Change.Verbs(), MergePatch) {
		add(func(s *Case) { s.Verb = MergePatch })
	}
	if c.Options {
		add(func(s *Case) { s.Options = false })
	}
	// A real create keeps its IPs and ports, which would look like a leak, and dryRunChanges must never be stored.
	if c.Obstacle == DryRun && c.Change != requestAllValuesChange && !slices.Contains(dryRunChanges, c.Change) {
		add(func(s *Case) { s.Obstacle = None })
	}
	return simpler
}
