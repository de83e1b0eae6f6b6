package report

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
)

// Overview is the headline information that every output format starts with. Its text is safe to print.
type Overview struct {
	// Subject names the implementation under test. Title adds the components that it ran with.
	Subject, Title string
	// Scope names the suites, profiles, Service CIDRs and IP families that the verdict covers. ShortScope has only the
	// suites and the first profiles.
	Scope, ShortScope string
	// Core reports whether the scope includes the whole core profile of its suites.
	Core    bool
	Verdict result.Verdict
	// Musts counts the MUST requirements, which decide the verdict.
	Musts Counts
	// Catalogue is the catalogue version. Counts are comparable only within one version.
	Catalogue string
	// Reference is set for a run of the built-in reference implementation, which certifies no product.
	Reference bool
	// Unverified is set if this binary does not know the catalogue, and so could not recompute the verdict.
	Unverified bool
	// NewerThanSupported is set if the cluster is newer than the suite supports. Its value is the newest supported minor release of Kubernetes.
	NewerThanSupported string
}

// Overview derives the subject, scope, verdict and counts of the report.
func (r *Report) Overview() Overview {
	o := Overview{
		Title: r.Title(), Verdict: r.Verdict, Catalogue: catalogues.Name(r.Catalogue),
		Reference: isReference(&r.Candidate), Unverified: catalogues.Version(r.Catalogue) == 0,
		NewerThanSupported: visible(r.Candidate.NewerThanSupported),
	}
	o.Subject, _ = subjectAndEnvironment(&r.Candidate, r.Submitter)
	o.Subject = visible(o.Subject)
	o.Scope, o.ShortScope, o.Core = r.describeScope()
	if networks := r.describeNetworks(); networks != "" {
		o.Scope += "; " + networks
	}
	for _, v := range slices.Concat(r.Requirements, r.verdictsWithoutResults()) {
		if v.Level == spec.Must {
			o.Musts.add(v.Verdict, v.KnownDeviation)
		}
	}
	return o
}

// Title names the implementation under test and the components that it ran with. It states their common version once.
func (r *Report) Title() string { return TitleOf(&r.Candidate, r.Submitter) }

// TitleOf is like Report.Title, but for a run that has no report yet. The submitter may be nil.
func TitleOf(c *candidate.Description, s *Submitter) string {
	name, environment := subjectAndEnvironment(c, s)
	if len(c.Faults) > 0 {
		environment += " with fault " + strings.Join(c.Faults, ", ")
	}
	version, stated := strings.TrimPrefix(c.Version, "v"), false
	title := slices.DeleteFunc(strings.Split(name+environment, " "), func(word string) (repeated bool) {
		if version != "" && strings.TrimPrefix(word, "v") == version {
			repeated, stated = stated, true
		}
		return repeated
	})
	return visible(strings.Join(title, " "))
}

const referenceName = "reference"

func isReference(c *candidate.Description) bool {
	return c.Tier == referenceName || c.Implementation == referenceName
}

// unidentifiedProxyName describes a proxy that neither the run nor the implementation file has identified.
const unidentifiedProxyName = "a service proxy not identified as kube-proxy"

func hasUnidentifiedProxy(c *candidate.Description) bool {
	return c.Has(spec.DataPlane) && c.DataPlane.Name == "" && !isReference(c)
}

// subjectAndEnvironment returns the two parts of a report's title: the name of the submitted project (or, without one, of the tested components), and the
// environment that it ran in. The reference implementation is never shown under a submitted project's name.
func subjectAndEnvironment(c *candidate.Description, s *Submitter) (name, environment string) {
	if s != nil && isReference(c) {
		return strings.TrimSpace(referenceName + " " + c.Version), ""
	}
	controlPlane := strings.TrimSpace(c.Implementation + " " + c.Version)
	proxy, mode := "", ""
	if c.DataPlane.Name != "" && c.DataPlane.Name != c.Implementation {
		proxy = " with " + c.DataPlane.String()
	}
	if c.ProxyMode != "" {
		mode = " in " + c.ProxyMode + " mode"
	}
	if s == nil {
		if hasUnidentifiedProxy(c) {
			proxy = " with " + unidentifiedProxyName
		}
		return cmp.Or(controlPlane, "unidentified implementation") + proxy + mode, ""
	}
	submitted := func(name, version string) bool {
		return name == s.Project && (version == "" || strings.TrimPrefix(version, "v") == strings.TrimPrefix(s.Version, "v"))
	}
	name = strings.TrimSpace(s.Project + " " + s.Version)
	variant := s.Variant
	if submitted(c.DataPlane.Name, c.DataPlane.Version) && (variant == "" || strings.Contains(variant, c.ProxyMode)) {
		variant, proxy, mode = cmp.Or(variant, c.ProxyMode), "", ""
	}
	if variant == "" && c.Components["storage"] != "" {
		variant = "custom storage"
	}
	if variant != "" {
		name += " (" + variant + ")"
	}
	if controlPlane != "" && !submitted(c.Implementation, c.Version) {
		environment = " on " + controlPlane
	}
	return name, environment + proxy + mode
}

const maxShortScopeProfiles = 3

// describeScope describes the claimed suites and profiles, omitting profiles without results. core reports whether the whole core profile is included.
func (r *Report) describeScope() (full, short string, core bool) {
	s := cmp.Or(r.Selection, &Selection{})
	suites := "all suites: "
	if len(s.ClaimedSuites) > 0 {
		suites = visible(strings.Join(s.ClaimedSuites, ", ")) + ": "
	}
	if s.Partial() {
		suites = "selected checks of " + suites
	}
	var untested []string
	for _, p := range r.Profiles {
		if p.Verdict == result.NotJudged && !s.Partial() {
			untested = append(untested, string(p.Profile))
		}
	}
	if len(s.Features)+len(s.Profiles) == 0 && (r.Candidate.Admission == nil || len(r.Candidate.Admission.Refused) == 0) {
		if len(untested) == 0 {
			return suites + "all profiles", suites + "all profiles", true
		}
		suites += "all profiles except "
		return suites + strings.Join(untested, ", "), suites + shortList(untested, maxShortScopeProfiles), !slices.Contains(untested, string(spec.ProfileCore))
	}
	partial, catalogue := map[spec.Profile]bool{}, r.catalogue()
	for _, v := range r.Requirements {
		if q := catalogue.Get(v.ID); q != nil && len(s.Features) > 0 && !slices.Contains(s.Features, q.Feature) {
			partial[q.Profile] = true
		}
	}
	var names []string
	for _, p := range r.Profiles {
		switch name := string(p.Profile); {
		case slices.Contains(untested, name):
		case partial[p.Profile]:
			names = append(names, "part of "+name)
		default:
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return suites + "no profiles", suites + "no profiles", false
	}
	core = slices.Contains(names, string(spec.ProfileCore))
	if whole := spec.ProfileDistribution; slices.Contains(names, string(whole)) && s.covers(catalogue, whole) { // list the profile instead of its parts
		names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(whole.Parts(), spec.Profile(name)) })
	}
	if !core {
		suites += "only "
	}
	return suites + strings.Join(names, ", "), suites + shortList(names, maxShortScopeProfiles), core
}

// TestedServiceCIDRs returns the Service CIDRs on which a check passed or failed, as far as the report names them. The clusters' own CIDRs
// come first.
func (r *Report) TestedServiceCIDRs() (all []string) {
	seen := map[string]bool{}
	add := func(cidrs string) {
		for cidr := range strings.SplitSeq(cidrs, ",") {
			if _, err := netip.ParsePrefix(cidr); err == nil && !seen[cidr] {
				all, seen[cidr] = append(all, cidr), true
			}
		}
	}
	if r.Summary.Checks.Decided() > 0 {
		add(strings.Join(r.clusterServiceCIDRs(), ","))
	}
	for i := range r.Checks {
		if c := &r.Checks[i]; c.passedOrFailed() {
			add(c.ServiceCIDR)
		}
	}
	return all
}

const maxScopeCIDRs = 4

// describeNetworks names the Service CIDRs and IP families that were tested. It returns "" if the report does not record them.
func (r *Report) describeNetworks() string {
	cidrs := r.TestedServiceCIDRs()
	families := familiesOf(cidrs)
	text := strings.Join(families, " and ")
	if len(cidrs) > 0 {
		text += " on " + pluralize(len(cidrs), "Service CIDR") + " " + shortList(cidrs, maxScopeCIDRs)
	}
	if len(families) < 2 && r.Candidate.Has(spec.DualStack) && slices.ContainsFunc(r.Profiles, func(p ProfileVerdict) bool {
		return p.Profile == spec.FeatureDualStack && p.Requirements.Decided() > 0
	}) {
		families, text = []string{"IPv4", "IPv6"}, strings.TrimPrefix(text+", and dual-stack", ", and ")
	}
	// Checks can start extra API servers with an IP family that the cluster lacks, so say which family carried the traffic.
	if own := r.trafficFamilies(); len(families) > 1 && len(own) == 1 {
		text += "; traffic over " + own[0] + " only"
	}
	return text
}

// trafficFamilies returns the IP families of the clusters on which the proxy suite ran, if the report records them.
func (r *Report) trafficFamilies() []string {
	var cidrs []string
	for i := range r.Checks {
		if c := &r.Checks[i]; c.Suite == string(spec.Proxy) && c.passedOrFailed() && r.Candidate.Shared != nil {
			cidrs = append(cidrs, strings.Split(cmp.Or(c.ServiceCIDR, r.Candidate.Shared.ServiceCIDRs), ",")...)
		}
	}
	return familiesOf(cidrs)
}

func familiesOf(cidrs []string) (families []string) {
	for _, cidr := range cidrs {
		families = append(families, map[bool]string{false: "IPv4", true: "IPv6"}[strings.Contains(cidr, ":")])
	}
	return union(families)
}

// label returns the display text of a run's verdict. Machine-readable formats keep the stored value.
func label[V ~string](v V) string { return words.Named(string(v)).String() }

// caveats returns the sentences that limit what the verdict means.
func (o *Overview) caveats() (all []words.Phrase) {
	if o.Reference {
		all = append(all, words.Say("reference-caveat"))
	}
	if o.Unverified {
		all = append(all, words.Say("unverified-caveat"))
	}
	if o.NewerThanSupported != "" {
		all = append(all, words.Say("newer-caveat", o.NewerThanSupported))
	}
	return all
}

// Sentence states the verdict and its scope in plain language.
func (r *Report) Sentence() string {
	o := r.Overview()
	texts := []string{words.Say("verdict-of", o.Subject, r.withScope(r.headline()), r.grounds()).String()}
	for _, p := range append(o.caveats(), r.scopeSentences()...) {
		texts = append(texts, p.String())
	}
	return strings.Join(texts, " ")
}

func (r *Report) scopeSentences() (all []words.Phrase) {
	if r.caveat != "" {
		all = append(all, words.Say(r.caveat))
	}
	return append(all, words.Say("scope-is", r.Overview().Scope))
}
