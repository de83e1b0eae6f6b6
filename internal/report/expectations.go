package report

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/service-conformance/conformance/fixtures"
	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/deviation"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/util/kubeversion"
)

// Expectation is a known failure of an implementation. It needs a reason.
type Expectation struct {
	// Requirement that is not met.
	Requirement spec.ID `json:"requirement"`
	// Pattern describes the bug; empty covers any failure of the requirement.
	bug.Pattern
	// Check is a glob on the name of the check ("*" any text, "?" any character); empty means every check of the requirement.
	Check string `json:"check,omitempty"`
	// Checks are the IDs of the checks that the bug fails. A run skips them, unless Selection.RunListed is set.
	Checks bug.Set `json:"checks,omitempty"`
	earlierEntryFields
	// Versions is the constraint on the candidate's version (spec.ParseVersions); empty means all.
	Versions string `json:"versions,omitempty"`
	// ProxyMode is the mode of kube-proxy that deviates (candidate.Description); empty means all.
	ProxyMode string `json:"proxyMode,omitempty"`
	// Intermittent is a deviation that shows in some runs only, such as one that hangs on the order of two events. To pass is no error then.
	Intermittent bool `json:"intermittent,omitempty"`
	// Class says why the implementation deviates. It is optional, and does not affect verdicts.
	Class deviation.Class `json:"class,omitempty"`
	// Reason says what the implementation does instead, and why.
	Reason string `json:"reason"`
	// Source is the place of the cause in the implementation's source.
	Source string `json:"source,omitempty"`
	// Link leads to the issue where it is discussed.
	Link string `json:"link,omitempty"`
	// Own is set on the entries of the user's file, and Line says where the entry begins.
	Own  bool `json:"own,omitempty"`
	Line int  `json:"line,omitempty"`
	// Universal is set by the run. Kubernetes fails the check in its default configuration, so the entry excuses every
	// implementation of those Kubernetes Versions, in any proxy mode, and passing the check is not unexpected.
	Universal bool `json:"universal,omitempty"`
	// WaitsFor says what is expected to end the deviation, such as a fix in the next release. It is empty for one that released versions keep for ever.
	WaitsFor string `json:"waitsFor,omitempty"`
	// Expires is the day (YYYY-MM-DD) from which the expectation no longer excuses; empty means never.
	// In a built-in list it only reminds maintainers to review the entry.
	Expires string `json:"expires,omitempty"`
}

// Expectations is the list for one implementation.
type Expectations struct {
	Deviations []Expectation `json:"deviations"`
	// Extends is "none" in a file that replaces the built-in known deviations. Other files add to them.
	Extends string `json:"extends,omitempty"`
	// Seed and Catalogue are those of the run that a baseline was made from. They are zero in other files.
	Seed      int64 `json:"seed,omitempty"`
	Catalogue int   `json:"-"`
	// Without has the features and capabilities that this run lacked.
	Without bug.Set `json:"-"`
	// FailOnUnexpectedPass fails the run when the bug of an entry does not occur.
	FailOnUnexpectedPass bool `json:"failOnUnexpectedPass,omitempty"`
	// Warnings name the parts of a file that have no effect.
	Warnings []string `json:"-"`
}

// Digest returns a hash of the expectations. It does not depend on the comments or layout of their file.
func (e Expectations) Digest() string {
	e.Deviations = withoutLines(e.Deviations)
	return fmt.Sprintf("sha256:%x", sha256.Sum256(asJSON(e)))
}

func withoutLines(deviations []Expectation) []Expectation {
	deviations = slices.Clone(deviations)
	for i := range deviations {
		deviations[i].Line = 0
	}
	return deviations
}

// WithBuiltIn returns the list with the built-in known deviations of the implementation, unless it turns them off.
func (e Expectations) WithBuiltIn(c *candidate.Description) (Expectations, error) {
	if e.Extends == extendsNone {
		return e, nil
	}
	builtIn, err := RunExpectations(c)
	e.Deviations = slices.Concat(e.Deviations, builtIn.Deviations) // if two entries accept a case, the later one counts
	return e, err
}

// PublishedExpectations returns the embedded lists for a candidate: that of its control plane, and that of its proxy for what proxies decide. They are empty where
// none is published.
func PublishedExpectations(c *candidate.Description) (Expectations, error) {
	all := Expectations{}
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
	all := Expectations{}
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

// publishedLists caches publishedList by implementation, because rendering a report asks for each failure.
var publishedLists sync.Map

// publishedList is the embedded list of one implementation. Callers must not change it.
func publishedList(implementation string) (Expectations, error) {
	read, _ := publishedLists.LoadOrStore(implementation, sync.OnceValues(func() (Expectations, error) { return readPublishedList(implementation) }))
	return read.(func() (Expectations, error))()
}

func readPublishedList(implementation string) (Expectations, error) {
	name := "expectations/" + path.Base(implementation) + ".yaml"
	data, err := fs.ReadFile(fixtures.Files, name)
	if errors.Is(err, fs.ErrNotExist) {
		return Expectations{}, nil
	}
	if err != nil {
		return Expectations{}, err
	}
	file, err := parseExpectations(name, data)
	return file.expectations(false), err
}

// CheckPublished reads every embedded list. A deviation must stand in a list of the part that it is about, for in
// another one nobody would look for it. A bug says what it waits for, and ends on a day, unless a later version is known
// to be free of it. What is released stays as it is.
func CheckPublished() error {
	names, err := fs.Glob(fixtures.Files, "expectations/*.yaml")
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
			defect := x.Class != deviation.Intended && x.Class != deviation.Undocumented
			if open := defect && !strings.Contains(x.Versions, "<"); open != (x.WaitsFor != "") {
				problems = append(problems, fmt.Errorf("%s: %s: waitsFor must be set if and only if the deviation is a bug that affects the latest version", name, x.Requirement))
			}
		}
	}
	return errors.Join(problems...)
}

func (x *Expectation) known() *bug.Known {
	return &bug.Known{
		Bug: bug.Bug{Requirement: x.Requirement, Pattern: x.Pattern}, Check: x.Check, AlsoChecks: x.rewordedChecks(), Own: x.Own, Checks: x.Checks,
	}
}

// AppliesTo reports whether the version and the proxy mode of an implementation are those of the expectation.
func (x *Expectation) AppliesTo(c *candidate.Description) bool { return x.excludes(c) == "" }

// excludes returns the reason why the expectation does not apply to the candidate, or "" if it applies.
func (x *Expectation) excludes(c *candidate.Description) string {
	version := c.Version
	if r := spec.Default().Get(x.Requirement); r != nil && r.Part() == spec.DataPlanePart && c.DataPlane.Version != "" && !x.Universal {
		version = c.DataPlane.Version
	}
	// An emulated version has the feature gates of its number, and the bugs of its binary.
	emulated := version == c.Version && c.EmulatedBy() != ""
	admits, err := kubeversion.ParseConstraint(x.Versions)
	if err != nil || !admits(version) && (!emulated || !admits(c.EmulatedBy())) && (!x.concernsDualWrites(c) || !admits("v1.33")) {
		return fmt.Sprintf("versions %q does not include %q", x.Versions, version)
	}
	if x.ProxyMode != "" && x.ProxyMode != c.ProxyMode && !x.Universal {
		return fmt.Sprintf("proxyMode is %q, but the run used %q", x.ProxyMode, c.ProxyMode)
	}
	return ""
}

func (x *Expectation) expired(now time.Time) bool {
	day, err := time.Parse(time.DateOnly, x.Expires)
	return err == nil && !now.Before(day)
}

// deviationsInForce returns the known deviations that can accept a failure of the run. Users cannot edit a built-in list, so its entries never expire.
func (run *Run) deviationsInForce() (all []*Expectation) {
	for i := range run.Expectations.Deviations {
		if x := &run.Expectations.Deviations[i]; x.excludes(&run.Candidate) == "" && !x.acceptsNothing() && (!x.Own || !x.expired(run.Started)) {
			all = append(all, x)
		}
	}
	return all
}

// KnownBugs returns the known deviations that are in force, in the form of check.Setup.KnownBugs.
func (run *Run) KnownBugs() (all []bug.Known) {
	for _, x := range run.deviationsInForce() {
		k := x.known()
		if x.Checks != "" && (run.Selection == nil || !run.Selection.RunListed) {
			k.SkipReason = x.Reason
		}
		all = append(all, *k)
	}
	return all
}
