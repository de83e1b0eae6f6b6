package report

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/service-conformance/conformance/fixtures"
	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Expectation is a known failure of an implementation. It needs a reason.
type Expectation struct {
	// Requirement that is not met.
	Requirement spec.ID `json:"requirement"`
	// Pattern describes the bug; empty covers any failure of the requirement. Its Go type is not a stable API.
	bug.Pattern
	// Check is a glob on the name of the check ("*" any text, "?" any character); empty means every check of the requirement.
	Check string `json:"check,omitempty"`
	// Symptom is a regular expression that every failed case must match (the cases of an outcome in report.json); empty matches any failure.
	Symptom string `json:"symptom,omitempty"`
	// Cases lists the failed cases that the entry covers, field by field, as earlier baselines have them. Nil covers any. Its Go type
	// is not a stable API.
	Cases *[]verdict.Signature `json:"cases,omitempty"`
	// Inconclusive makes the entry cover an unknown result in place of a failure: that of a check which another known failure keeps from
	// reaching a verdict. The requirement then counts as an expected failure, never as a pass.
	Inconclusive bool `json:"inconclusive,omitempty"`
	// Versions is the constraint on the candidate's version (spec.ParseVersions); empty means all.
	Versions string `json:"versions,omitempty"`
	// ProxyMode is the mode of kube-proxy that deviates (candidate.Description); empty means all.
	ProxyMode string `json:"proxyMode,omitempty"`
	// Intermittent is a deviation that shows in some runs only, such as one that hangs on the order of two events. To pass is no error then.
	Intermittent bool `json:"intermittent,omitempty"`
	// Class says why the implementation deviates. It is optional, and does not affect verdicts.
	Class spec.DeviationClass `json:"class,omitempty"`
	// Reason says what the implementation does instead, and why.
	Reason string `json:"reason"`
	// Source is the place of the cause in the implementation's source.
	Source string `json:"source,omitempty"`
	// Link leads to the issue where it is discussed.
	Link string `json:"link,omitempty"`
	// Own is set on what stands in a list that the run was given, and in no published one.
	Own bool `json:"own,omitempty"`
	// Universal is set by the run. Kubernetes fails the check in its default configuration, so the entry excuses every
	// implementation of those Kubernetes Versions, in any proxy mode, and passing the check is not unexpected.
	Universal bool `json:"universal,omitempty"`
	// WaitsFor says what is expected to end the deviation, such as a fix in the next release. It is empty for one that released versions keep for ever.
	WaitsFor string `json:"waitsFor,omitempty"`
	// Expires is the day (YYYY-MM-DD) from which the expectation no longer excuses; empty means never.
	// In a built-in list it only reminds maintainers to review the entry.
	Expires string `json:"expires,omitempty"`
}

// Excuses reports whether other excuses the same failures. The words in which they are told may have changed since, and so may the day on which they end.
func (x *Expectation) Excuses(other *Expectation) bool {
	reworded := *x
	reworded.Reason, reworded.Source, reworded.Link = other.Reason, other.Source, other.Link
	reworded.Class, reworded.WaitsFor, reworded.Expires = other.Class, other.WaitsFor, other.Expires
	return reflect.DeepEqual(reworded, *other)
}

// Expectations is the list for one implementation.
type Expectations struct {
	Deviations []Expectation `json:"deviations"`
	// Extends is "built-in" in a file that adds to the built-in known deviations, and empty in one that replaces them.
	Extends string `json:"extends,omitempty"`
	// Format is 2 in a file whose entries cover only what they describe of the generated API writes. It is 0 in earlier files.
	Format int `json:"format,omitempty"`
	// Run is the run that a baseline was made from. It is nil in other files.
	Run *Experiment `json:"run,omitempty"`
	// BuiltIn is set by PublishedExpectations. Users cannot edit a built-in list, so its entries never expire, and one
	// that passes (for example after a backport) is only a note. Entries marked Own get neither exception.
	BuiltIn bool `json:"builtIn,omitempty"`
	// FailOnUnexpectedPass fails the run when a built-in entry passes, as with any other list.
	FailOnUnexpectedPass bool `json:"failOnUnexpectedPass,omitempty"`
	// Warnings name the parts of a file that have no effect.
	Warnings []string `json:"-"`
}

func (e *Expectations) builtIn(x *Expectation) bool { return e.BuiltIn && !x.Own }

// inForce reports whether x still excuses failures at the given time.
func (e *Expectations) inForce(x *Expectation, at time.Time) bool {
	return e.builtIn(x) || !x.expired(at)
}

// PublishedExpectations returns the embedded lists for a candidate: that of its control plane, and that of its proxy for what proxies decide. They are empty where
// none is published.
func PublishedExpectations(c *candidate.Description) (Expectations, error) {
	all := Expectations{BuiltIn: true}
	for _, part := range []struct {
		name string
		part spec.Part
	}{{c.Implementation, spec.ControlPlanePart}, {c.DataPlane.Name, spec.DataPlanePart}} {
		list, err := publishedList(part.name)
		if err != nil {
			return Expectations{}, err
		}
		for _, x := range list.Deviations {
			if spec.Default().Get(x.Requirement).Part() == part.part {
				all.Deviations = append(all.Deviations, x)
			}
		}
	}
	return all, nil
}

// CertificateExpectations returns the only failures that a certificate excuses: those of Kubernetes in its default
// configuration. They are the same for every implementation but the reference, which has none.
func CertificateExpectations(c *candidate.Description) (Expectations, error) {
	all := Expectations{BuiltIn: true}
	if isReference(c) {
		return all, nil
	}
	for _, name := range []string{catalogues.Kubernetes, catalogues.KubeProxy} {
		list, err := publishedList(name)
		if err != nil {
			return Expectations{}, err
		}
		for _, x := range list.Deviations {
			if (catalogues.Deviation{Implementation: name, ProxyMode: x.ProxyMode}).Default() {
				x.Universal = true
				if name == catalogues.KubeProxy && c.DataPlane.Name != name {
					x.Reason = "kube-proxy fails this too, but the cause may differ here. In kube-proxy: " + x.Reason
				}
				all.Deviations = append(all.Deviations, x)
			}
		}
	}
	return all, nil
}

// RunExpectations returns what a run excuses by default: PublishedExpectations and CertificateExpectations. The latter
// come last, so a failure that both cover is reported as Universal.
func RunExpectations(c *candidate.Description) (Expectations, error) {
	all, err := PublishedExpectations(c)
	universal, universalErr := CertificateExpectations(c)
	all.Deviations = append(all.Deviations, universal.Deviations...)
	return all, errors.Join(err, universalErr)
}

// MarkOwn marks what stands in no published list for the candidate. An entry that was copied from an earlier release
// counts as published as long as a published entry excuses the same failures and names the same source.
func (e *Expectations) MarkOwn(c *candidate.Description) error {
	published, err := PublishedExpectations(c)
	if err != nil {
		return err
	}
	for i := range e.Deviations {
		x := &e.Deviations[i]
		x.Own = true
		for _, p := range published.Deviations {
			copied := x.asCopyOf(&p)
			if copied.Own = false; p.Excuses(&copied) && p.Source == x.Source {
				*x = copied
			}
		}
	}
	return nil
}

// publishedList is the embedded list of one implementation.
func publishedList(implementation string) (Expectations, error) {
	name := "expectations/" + path.Base(implementation) + ".yaml"
	data, err := fs.ReadFile(fixtures.Expectations, name)
	if errors.Is(err, fs.ErrNotExist) {
		return Expectations{}, nil
	}
	if err != nil {
		return Expectations{}, err
	}
	return parseExpectations(name, data)
}

// CheckPublished reads every embedded list. A deviation must stand in a list of the part that it is about, for in
// another one nobody would look for it. A bug says what it waits for, and ends on a day, unless a later version is known
// to be free of it. What is released stays as it is.
func CheckPublished() error {
	names, err := fs.Glob(fixtures.Expectations, "expectations/*.yaml")
	if err != nil {
		return err
	}
	parts := map[string]spec.Part{"kubernetes": spec.ControlPlanePart, "kube-proxy": spec.DataPlanePart}
	var problems []error
	for _, name := range names {
		implementation := strings.TrimSuffix(path.Base(name), ".yaml")
		list, err := publishedList(implementation)
		problems = append(problems, err)
		for _, x := range list.Deviations {
			if r := spec.Default().Get(x.Requirement); r != nil && parts[implementation] != "" && r.Part() != parts[implementation] {
				problems = append(problems, fmt.Errorf("%s: %s belongs in the list for the %s", name, x.Requirement, r.Part()))
			}
			if !x.Typed() {
				problems = append(problems, fmt.Errorf("%s: %s needs the field observed, or it would cover any failure", name, x.Requirement))
			}
			defect := x.Class != spec.DeviationIntended && x.Class != spec.DeviationUndocumented
			if open := defect && !strings.Contains(x.Versions, "<"); open != (x.WaitsFor != "") {
				problems = append(problems, fmt.Errorf("%s: %s: waitsFor must be set if and only if the deviation is a bug that affects the latest version", name, x.Requirement))
			}
		}
	}
	return errors.Join(problems...)
}

// covers reports whether the expectation speaks of this result of this candidate.
func (x *Expectation) covers(r *check.Result, c *candidate.Description) bool {
	bound := x.names(r.Requirements, r.Check, c)
	if r.Verdict == check.NonConformant {
		// An entry for the check also covers a failure of its set-up.
		bound = bound && (slices.ContainsFunc(r.Requirements, func(id spec.ID) bool { return x.bug().Names(id) && r.Violates(id) }) || r.Failure != nil && r.Failure.SetUp)
	}
	return bound
}

// CoveredBy reports whether the expectation excuses what the check found at that time.
func (c *CheckVerdict) CoveredBy(x *Expectation, candidate *candidate.Description, at time.Time) bool {
	return x.covers(c.found(), candidate) && !x.expired(at)
}

// names reports whether the expectation speaks of a check of these requirements on this candidate.
func (x *Expectation) names(requirements []spec.ID, name string, c *candidate.Description) bool {
	return slices.ContainsFunc(requirements, x.bug().Names) && x.appliesTo(name, c)
}

func (x *Expectation) bug() bug.Bug { return bug.Bug{Requirement: x.Requirement, Pattern: x.Pattern} }

func (x *Expectation) appliesTo(name string, c *candidate.Description) bool {
	return x.excludes(c) == "" && (x.Check == "" || spec.MatchesCheck(spec.Glob(x.Check), name))
}

// excludes returns the reason why the expectation does not apply to the candidate, or "" if it applies.
func (x *Expectation) excludes(c *candidate.Description) string {
	version := c.Version
	if r := spec.Default().Get(x.Requirement); r != nil && r.Part() == spec.DataPlanePart && c.DataPlane.Version != "" && !x.Universal {
		version = c.DataPlane.Version
	}
	// An emulated version has the feature gates of its number, and the bugs of its binary.
	emulated := version == c.Version && c.EmulatedBy() != ""
	if admits, err := spec.ParseVersions(x.Versions); err != nil || !admits(version) && (!emulated || !admits(c.EmulatedBy())) {
		return fmt.Sprintf("versions %q does not include %q", x.Versions, version)
	}
	if x.ProxyMode != "" && x.ProxyMode != c.ProxyMode && !x.Universal {
		return fmt.Sprintf("proxyMode is %q, but the run used %q", x.ProxyMode, c.ProxyMode)
	}
	return ""
}

// Failing returns the names of those checks that the list expects to fail on the candidate.
func (e *Expectations) Failing(declarations []check.Declaration, c *candidate.Description) []string {
	var names []string
	for _, d := range declarations {
		if slices.ContainsFunc(e.Deviations, func(x Expectation) bool { return x.names(d.Requirements, d.Name, c) }) {
			names = append(names, d.Name)
		}
	}
	return names
}

// Known returns the candidate's own deviations that are in force, in the form of check.Setup.KnownDeviations. Universal
// entries are left out, because another implementation may well pass those checks.
func (e *Expectations) Known(c *candidate.Description, at time.Time) map[spec.ID][]string {
	known := map[spec.ID][]string{}
	for i := range e.Deviations {
		if x := &e.Deviations[i]; !x.Universal && !x.Inconclusive && x.excludes(c) == "" && e.inForce(x, at) {
			for _, id := range append(x.Also.List(), string(x.Requirement)) {
				known[spec.ID(id)] = append(known[spec.ID(id)], cmp.Or(x.Check, "*"))
			}
		}
	}
	return known
}

// KnownBugs returns the deviations that are in force, in the form of check.Setup.KnownBugs. Its Go type is not a stable API.
func (e *Expectations) KnownBugs(c *candidate.Description, at time.Time) (all []bug.Known) {
	for i := range e.Deviations {
		if x := &e.Deviations[i]; !x.Inconclusive && x.excludes(c) == "" && e.inForce(x, at) {
			all = append(all, bug.Known{Bug: x.bug(), Check: cmp.Or(x.Check, "*"), Own: x.Own})
		}
	}
	return all
}

// Symptoms returns those of the deviations that apply to the candidate, in the form of check.Setup.KnownSymptoms.
func (e *Expectations) Symptoms(c *candidate.Description) map[string][]string {
	all := map[string][]string{}
	for i := range e.Deviations {
		if x := &e.Deviations[i]; x.excludes(c) == "" && x.Cases == nil && !x.Typed() {
			key := cmp.Or(x.Check, string(x.Requirement))
			all[key] = append(all[key], x.Symptom)
		}
	}
	return all
}

func (x *Expectation) expired(now time.Time) bool {
	day, err := time.Parse(time.DateOnly, x.Expires)
	return err == nil && !now.Before(day)
}
