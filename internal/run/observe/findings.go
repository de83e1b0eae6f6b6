package observe

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
)

// Findings is what `conformance init` observed about an implementation: which profiles work, and how it behaves where the specification leaves a choice.
type Findings struct {
	// Declarations maps each declaration to its observed value. Unobserved maps each other declaration to the reason why it was not observed.
	Declarations, Unobserved map[spec.Declarable]string
	// Working lists the profiles whose basic requirements passed, sorted. Missing maps each other profile to the reason why it is left out.
	Working []spec.Profile
	Missing map[spec.Profile]string
	// ServiceCIDRs are the Service CIDRs of the run, if known.
	ServiceCIDRs []string
	// Proxy is the name and version of the service proxy, if the run could identify it.
	Proxy candidate.Implementation

	configuredDeclarations map[spec.Declarable]string // declaration values read from the proxy's configuration
	// omitProxyName is true if there is no service proxy, or if it is kube-proxy, which every run detects automatically.
	omitProxyName bool
	// proxyOnly is true if the claim is that of a service proxy.
	proxyOnly bool
}

// Read extracts the findings from the report of a run.
func Read(r *report.Report) *Findings {
	f := &Findings{
		Declarations: map[spec.Declarable]string{}, Unobserved: map[spec.Declarable]string{}, Missing: map[spec.Profile]string{}, configuredDeclarations: r.Candidate.Declarations,
	}
	f.Proxy = r.Candidate.DataPlane
	if r.Candidate.Has(spec.KubeProxy) || !r.Candidate.Has(spec.DataPlane) {
		f.omitProxyName = true
	}
	if r.Selection != nil {
		f.ServiceCIDRs = r.Selection.ServiceCIDRs
	}
	for _, o := range observers {
		f.readObserverResults(&o, filterResults(r, func(name string) bool { return name == o.name() }))
	}
	if isExplainedByNetwork(f.Declarations[spec.UnusedPort], r.Candidate.Surroundings) {
		f.Declarations[spec.UnusedPort] = "network"
	}
	enter := func(p spec.Profile, missing string) {
		if missing == "" {
			f.Working = append(f.Working, p)
		} else {
			f.Missing[p] = missing
		}
	}
	for p, ids := range basicRequirements {
		missing := ""
		for _, id := range ids {
			missing = cmp.Or(missing, whyNotWorking(filterResults(r, func(name string) bool {
				return strings.HasPrefix(name, string(id)+": ") || strings.HasPrefix(name, string(fallbackRequirements[id])+": ")
			})))
		}
		switch {
		case p == spec.FeatureSCTP && r.Candidate.Has(spec.DataPlane) && !r.Candidate.Has(spec.SCTP):
			missing = "not observed: this suite sends SCTP traffic only in the lab, on a kernel that supports it"
		case p != spec.FeatureLoadBalancer:
		case hasEvidence(r, ingressIPEvidence):
			missing = ""
		case hasEvidence(r, ingressHostnameEvidence):
			missing = "the provider publishes only a hostname, and this suite tests load balancers by their IP addresses"
			f.Unobserved[spec.LoadBalancers] = "left out, so that no check orders one in vain: " + missing
			delete(f.Declarations, spec.LoadBalancers)
		}
		enter(p, missing)
	}
	for p, d := range declarationByProfile {
		enter(p, f.Unobserved[d])
	}
	isKubeProxy := r.Candidate.Has(spec.KubeProxy)
	missing := ifElse(isKubeProxy, "", "kube-proxy was not detected; claim it for a drop-in replacement")
	if isKubeProxy && r.Candidate.Admission.Restricts(environment.NoHostNetwork) {
		isKubeProxy, missing = false, "its checks read kube-proxy's metrics in the host network, and "+environment.NoHostNetwork.Cause()
	}
	enter(spec.ProfileProxy, missing)
	if mode := spec.ProfileProxy + "-" + spec.Profile(r.Candidate.ProxyMode); isKubeProxy && slices.Contains(spec.Default().Profiles(), mode) {
		enter(mode, "")
	}
	f.dropMissingProfiles()
	return f
}

// KeepCertifiable moves profiles from Working to Missing if this cluster cannot run all their checks, which a certificate requires. Parts of the
// distribution profile always stay. The callback gaps returns the claimed profiles that cannot be tested in full, with the reasons.
func (f *Findings) KeepCertifiable(gaps func(claim []spec.Profile) map[spec.Profile]string) {
	for before := 0; before != len(f.Working); f.dropMissingProfiles() { // repeat, because dropping one profile can make another untestable
		before = len(f.Working)
		for p, why := range gaps(f.Profiles()) {
			if slices.Contains(f.Working, p) && !slices.Contains(spec.ProfileDistribution.Parts(), p) {
				f.Missing[p] = "its basic checks pass, but a claim by name needs all of them, and " + why
			}
		}
	}
}

// LeftOut returns a line for each reason why profiles are missing.
func (f *Findings) LeftOut() (lines []string) {
	var reasons []string
	names := map[string][]string{}
	for _, p := range slices.SortedFunc(maps.Keys(f.Missing), spec.CompareProfiles) {
		if why := f.Missing[p]; p != spec.ProfileCore { // every file claims core
			if names[why] == nil {
				reasons = append(reasons, why)
			}
			names[why] = append(names[why], string(p)+ifElse(!f.proxyOnly && slices.Contains(spec.ProfileDistribution.Parts(), p), " (a part of distribution)", ""))
		}
	}
	for _, why := range reasons {
		lines = append(lines, strings.Join(names[why], ", ")+": "+why)
	}
	return lines
}

// dropMissingProfiles removes from f.Working the profiles in f.Missing, and the optional features that depend on them.
func (f *Findings) dropMissingProfiles() {
	var absent []string
	for p := range f.Missing {
		absent = append(absent, string(p))
	}
	possible := spec.Default().FeaturesWithout(absent...)
	f.Working = slices.DeleteFunc(f.Working, func(p spec.Profile) bool {
		if f.Missing[p] == "" && spec.IsOptional(string(p)) && !slices.Contains(possible, string(p)) {
			f.Missing[p] = "it works, but depends on another feature in this list"
		}
		return f.Missing[p] != ""
	})
	slices.SortFunc(f.Working, spec.CompareProfiles)
}

func hasEvidence(r *report.Report, name string) bool {
	return slices.ContainsFunc(r.Checks, func(c report.CheckVerdict) bool {
		return slices.ContainsFunc(c.Evidence, func(e result.Evidence) bool { return e.Name == name })
	})
}

func filterResults(r *report.Report, named func(string) bool) []report.CheckVerdict {
	return slices.DeleteFunc(slices.Clone(r.Checks), func(c report.CheckVerdict) bool { return !named(c.Check) })
}

func (f *Findings) readObserverResults(o *observer, results []report.CheckVerdict) {
	for _, d := range o.declarations {
		for i := range results {
			for _, e := range results[i].Evidence {
				if e.Name == string(d) {
					f.Declarations[d] = e.Value
				}
			}
		}
		if f.Declarations[d] == "" {
			f.Unobserved[d] = cmp.Or(whyNotWorking(results), "not observed")
		}
	}
}

// whyNotWorking explains why the results do not show a working feature. It returns "" if any check passed its main requirement.
func whyNotWorking(results []report.CheckVerdict) string {
	failure := func(own bool) string {
		for i := range results {
			if c := &results[i]; c.Failure != nil && c.KnownDeviation == nil && (c.Violates(c.Requirements[0]) && len(c.BlockedBy[c.Requirements[0]]) == 0) == own {
				message, _, _ := strings.Cut(c.Failure.Message, "\n")
				return c.Title + ", " + message
			}
		}
		return ""
	}
	switch {
	case len(results) == 0:
		return "not observed: no check ran"
	case slices.ContainsFunc(results, func(c report.CheckVerdict) bool { return c.VerdictOn(c.Requirements[0]) == result.Conformant }):
		return ""
	case failure(true) != "":
		return "failed: " + failure(true)
	case failure(false) != "":
		return "not observed, because something else failed: " + failure(false)
	case results[0].JudgedBy != "":
		return "not observed: " + results[0].Reason + " (needs " + results[0].JudgedBy + ")"
	}
	return "not observed: " + cmp.Or(results[0].Reason, "a known deviation")
}

// isExplainedByNetwork reports whether the observed value ("drop" or "reject") is also how the network treats a pod's TCP traffic to unused addresses.
// If so, the behavior of an unused Service port cannot be attributed to the proxy.
func isExplainedByNetwork(observed string, around []environment.Surrounding) bool {
	response := map[string]string{"drop": "silence", "reject": string(candidate.Refused)}[observed]
	return response != "" && slices.ContainsFunc(around, func(s environment.Surrounding) bool {
		return s.Clients == "pods" && s.Protocol == corev1.ProtocolTCP && s.Says == response
	})
}

// KeepProxy limits the claim to the profiles that have requirements for a service proxy.
func (f *Findings) KeepProxy() {
	ofOthers := func(p spec.Profile) bool {
		return !slices.ContainsFunc(spec.Default().Requirements, func(r spec.Requirement) bool { return r.Profile == p && r.OfProxy() })
	}
	f.Working, f.proxyOnly = slices.DeleteFunc(f.Working, ofOthers), true
	maps.DeleteFunc(f.Missing, func(p spec.Profile, _ string) bool { return ofOthers(p) })
}

// Profiles returns the profiles to claim: core and all working profiles. If all parts of the distribution profile work, that profile replaces them.
func (f *Findings) Profiles() []spec.Profile {
	if f.proxyOnly {
		return slices.Compact(append([]spec.Profile{spec.ProfileCore}, f.Working...))
	}
	parts := spec.ProfileDistribution.Parts()
	others := slices.DeleteFunc(slices.Clone(f.Working), func(p spec.Profile) bool { return slices.Contains(parts, p) })
	if !slices.ContainsFunc(parts, func(p spec.Profile) bool { return f.Missing[p] != "" }) {
		return append([]spec.Profile{spec.ProfileDistribution}, others...)
	}
	return append(slices.DeleteFunc(parts, func(p spec.Profile) bool { return p != spec.ProfileCore && f.Missing[p] != "" }), others...)
}
