package report

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

const clusterServiceCIDR = "10.96.0.0/16"

// plainCluster is a disposable single-stack cluster with two workers.
func plainCluster(more ...spec.Capability) candidate.Description {
	return candidate.Description{
		Implementation: "kubernetes", Version: "v1.37.1", Tier: "cluster", Shared: &environment.SharedRanges{ServiceCIDRs: clusterServiceCIDR, NodePorts: "30000-32767"},
		Capabilities: append([]spec.Capability{spec.SingleStack, spec.ExhaustibleRange, spec.DataPlane}, more...),
	}
}

func TestWhatIsOutOfScope(t *testing.T) {
	needs := func(all ...spec.Capability) catalogues.Check { return catalogues.Check{Needs: all} }
	fixed := catalogues.Check{ServiceCIDRs: []string{clusterServiceCIDR, "10.96.0.0/27"}, FixedCIDRs: true}
	for name, c := range map[string]struct {
		check      catalogues.Check
		cidr       string
		has, lacks []spec.Capability
		claimed    []spec.Profile
		want       Exemption
	}{
		"no needs":                      {},
		"DNS":                           {check: needs(spec.ClusterDNS)},
		"API servers":                   {check: needs(spec.SeveralAPIServers), want: ComponentControl},
		"API servers that it has":       {check: needs(spec.SeveralAPIServers), has: []spec.Capability{spec.SeveralAPIServers}},
		"a third node":                  {check: needs(spec.DataPlane, spec.ThreeNodes), lacks: []spec.Capability{spec.ThreeNodes}, want: ThirdNode},
		"a third node that it has":      {check: needs(spec.ThreeNodes)},
		"a routed client":               {check: needs(spec.RoutedClient), lacks: []spec.Capability{spec.RoutedClient}, want: RoutedClient},
		"any external client":           {check: needs(spec.ExternalClient), lacks: []spec.Capability{spec.ExternalClient}},
		"filling":                       {check: needs(spec.SmallServiceCIDR), want: OtherServiceCIDR},
		"dual-stack":                    {check: needs(spec.DualStack), want: OtherIPFamilies},
		"dual-stack, claimed by name":   {check: needs(spec.DualStack), claimed: []spec.Profile{spec.FeatureDualStack}},
		"another CIDR":                  {check: fixed, cidr: "10.96.0.0/27", want: OtherServiceCIDR},
		"another CIDR in the lab":       {check: fixed, cidr: "10.96.0.0/27", has: []spec.Capability{spec.ChosenServiceCIDR}},
		"its own CIDR":                  {check: fixed, cidr: clusterServiceCIDR},
		"a made-up CIDR":                {check: fixed, cidr: "192.0.2.0/24"},
		"a check that runs on any CIDR": {check: catalogues.Check{ServiceCIDRs: fixed.ServiceCIDRs}, cidr: "10.96.0.0/27"},
		"other node ports":              {check: catalogues.Check{NodePorts: "30000-30063"}, want: OtherNodePortRange},
		"its own node ports":            {check: catalogues.Check{NodePorts: "30000-32767"}},
	} {
		r := &Report{Revision: 2, Candidate: plainCluster(c.has...), Selection: &Selection{Profiles: c.claimed}}
		r.Candidate.Lacks = c.lacks
		v := &CheckVerdict{Result: withServiceCIDR(c.cidr, notTestedResult(spec.AllocUnique, "a"))}
		if got := r.Exemption(v, &c.check); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
		if got := r.Exemption(&CheckVerdict{Result: withServiceCIDR(c.cidr, resultOf(spec.AllocUnique, "a", result.NonConformant))}, &c.check); got != "" {
			t.Errorf("%s: a failure is exempt: %s", name, got)
		}
	}
}

func TestASlowCheckIsNoGapOnlyIfWhatItDeepensWasDecided(t *testing.T) {
	const id, other = spec.AllocUnique, spec.AllocExhaustedRefused
	with := func(state verdict.State) []CheckVerdict {
		return []CheckVerdict{{Result: result.Result{Check: "another"}.WithOutcomes([]result.Outcome{{Requirement: id, State: state}})}}
	}
	for name, c := range map[string]struct {
		deepens   []spec.ID
		others    []CheckVerdict
		reason    verdict.Reason
		selection Selection
		want      Exemption
	}{
		"held":                   {deepens: []spec.ID{id}, others: with(verdict.Held), want: MoreDepth},
		"failed":                 {deepens: []spec.ID{id}, others: with(verdict.Violated), want: MoreDepth},
		"only sampled":           {deepens: []spec.ID{id}, others: with(verdict.Bounded)},
		"inconclusive":           {deepens: []spec.ID{id}, others: with(verdict.Inconclusive)},
		"left out as well":       {deepens: []spec.ID{id}, others: with(verdict.LeftOut)},
		"no other check":         {deepens: []spec.ID{id}},
		"one of two":             {deepens: []spec.ID{id, other}, others: with(verdict.Held)},
		"not declared":           {others: with(verdict.Held)},
		"for another reason":     {deepens: []spec.ID{id}, others: with(verdict.Held), reason: verdict.OtherServiceCIDR},
		"in a run with --slow":   {deepens: []spec.ID{id}, others: with(verdict.Held), selection: Selection{Slow: true}},
		"none of them claimed":   {deepens: []spec.ID{id}, others: with(verdict.Held), selection: Selection{Features: []string{spec.FeatureUDP}}},
		"the open one unclaimed": {deepens: []spec.ID{id, spec.ProxyUDPForwarded}, others: with(verdict.Held), selection: Selection{Profiles: []spec.Profile{spec.ProfileCore}}, want: MoreDepth},
	} {
		r := &Report{Revision: 4, Candidate: plainCluster(), Selection: &c.selection, Checks: c.others}
		slow := &CheckVerdict{Result: result.Result{Check: "slow"}.WithOutcomes([]result.Outcome{{Requirement: id, State: verdict.LeftOut, Reason: cmp.Or(c.reason, verdict.NeedsSlow)}})}
		if got := r.Exemption(slow, &catalogues.Check{Deepens: c.deepens}); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestSCTPTrafficIsOwedOnlyIfItIsClaimedByName(t *testing.T) {
	for want, claimed := range map[Exemption][]spec.Profile{SCTPTraffic: nil, "": {spec.FeatureSCTP}} {
		r := &Report{Revision: 4, Candidate: plainCluster(), Selection: &Selection{Profiles: claimed}}
		r.Candidate.Lacks = []spec.Capability{spec.SCTP}
		if got := r.Exemption(&CheckVerdict{Result: notTestedResult(spec.ProxySCTPForwarded, "a")}, &catalogues.Check{Needs: []spec.Capability{spec.SCTP}}); got != want {
			t.Errorf("claiming %v: %q, want %q", claimed, got, want)
		}
	}
}

func firstMustOfProfile(p spec.Profile) spec.ID {
	all := spec.Default().Requirements
	return all[slices.IndexFunc(all, func(q spec.Requirement) bool { return q.Profile == p && q.Level == spec.Must })].ID
}

func profileVerdict(r *Report, name spec.Profile) result.Verdict {
	for _, p := range r.Profiles {
		if p.Profile == name {
			return p.Verdict
		}
	}
	return ""
}

func TestOneClusterCompletesDistribution(t *testing.T) {
	var passed []result.Result
	for _, b := range sixbehaviors.All() {
		for _, id := range b.DefinedBy {
			passed = append(passed, resultOf(id, "defining", result.Conformant))
		}
	}
	for _, p := range spec.ProfileDistribution.Parts() {
		passed = append(passed, resultOf(firstMustOfProfile(p), "a", result.Conformant))
	}
	exempt := notTestedResult(spec.AllocRecordSurvivesRestart, "restart")
	failed := exempt
	failed.Verdict, failed.Reason, failed.Failure = result.NonConformant, "", &result.Failure{Message: "m"}
	for name, c := range map[string]struct {
		results []result.Result
		want    result.Verdict
	}{
		"all that one cluster can show":     {append(slices.Clone(passed), exempt), result.Conformant},
		"another check could have shown it": {append(slices.Clone(passed), exempt, notTestedResult(exempt.Requirements[0], "b")), InPart},
		"the exempt check ran and failed":   {append(slices.Clone(passed), failed), result.NonConformant},
		"a part is missing":                 {passed[:len(passed)-1], InPart},
		"a behavior is undecided":           {passed[1:], InPart},
	} {
		r := Build(Run{Candidate: plainCluster(), Selection: &Selection{Profiles: []spec.Profile{spec.ProfileDistribution}}}, c.results)
		for i := range r.Checks {
			if x := &r.Checks[i]; x.Check == exempt.Check {
				x.OutOfScope = r.Exemption(x, &catalogues.Check{Needs: []spec.Capability{spec.RestartControlPlane}})
			}
		}
		r = r.recomputed((*CheckVerdict).Deviations)
		if got := profileVerdict(r, spec.ProfileDistribution); got != c.want || r.Verdict != c.want || len(r.Problems()) > 0 {
			t.Errorf("%s: distribution is %s and the run %s, want %s; %v", name, got, r.Verdict, c.want, r.Problems())
		}
		if want := "all suites: distribution; IPv4 on Service CIDR " + clusterServiceCIDR; r.Overview().Scope != want {
			t.Errorf("%s: the scope is %q, want %q", name, r.Overview().Scope, want)
		}
	}
	r := Build(Run{Candidate: plainCluster(), Selection: &Selection{ClaimedSuites: []string{"proxy"}}}, passed)
	if got := profileVerdict(r, spec.ProfileDistribution); got != "" {
		t.Errorf("a proxy is %s as a distribution", got)
	}
}

func TestAProfileIsNotConformantIfItsSubjectNeverRan(t *testing.T) {
	results := []result.Result{resultOf(spec.AllocUnique, "a", result.Conformant), resultOf(spec.ProxyIPVSExits, "a", result.Conformant)}
	r := Build(Run{Candidate: plainCluster(), Selection: &Selection{}}, results)
	if got := profileVerdict(r, spec.ProfileIPVS); got != result.NotJudged || r.Verdict != result.Conformant || !strings.Contains(r.Overview().Scope, "except kube-proxy-ipvs") {
		t.Errorf("without IPVS the profile is %s, the run %s, the scope %q", got, r.Verdict, r.Overview().Scope)
	}
	r = Build(Run{Candidate: plainCluster(), Selection: &Selection{Profiles: []spec.Profile{spec.ProfileCore, spec.ProfileIPVS}}}, results)
	if r.Verdict != InPart || !slices.Equal(r.UntestedClaims(), []spec.Profile{spec.ProfileIPVS}) {
		t.Errorf("claimed by name: %s, untested claims %v", r.Verdict, r.UntestedClaims())
	}
	if got := profileVerdict(Build(Run{Candidate: plainCluster(spec.IPVS)}, results), spec.ProfileIPVS); got != result.Conformant {
		t.Errorf("with IPVS the profile is %s", got)
	}
}
