package cli

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

// promiseCase is a run on the reference, with the exit code and all the requirements that it fails.
type promiseCase struct {
	implementation, args string
	exitCode             int
	failed               []spec.ID
}

func (c promiseCase) run(t *testing.T) *report.Report {
	t.Helper()
	dir, args := t.TempDir(), "run --seed 1 --report-dir out "+c.args
	if c.implementation != "" {
		mustWriteFile(t, filepath.Join(dir, "i.yaml"), c.implementation)
		args += " --implementation i.yaml"
	}
	expectExit(t, dir, c.exitCode, args)
	r, err := report.Open(filepath.Join(dir, "out"))
	if err != nil {
		t.Fatal(err)
	}
	var failed []spec.ID
	for _, q := range r.Requirements {
		if slices.ContainsFunc(r.Checks, func(v report.CheckVerdict) bool { return v.Violates(q.ID) }) {
			failed = append(failed, q.ID)
		}
	}
	if slices.Sort(failed); !slices.Equal(failed, c.failed) {
		t.Errorf("%s with %q fails %v, want %v", c.args, c.implementation, failed, c.failed)
	}
	return r
}

func TestWhatOnlyKubeProxyMustDoBindsAnotherProxyThatClaimsIt(t *testing.T) {
	t.Parallel()
	const terminating = "features: [VirtualIP, ServicePorts, EndpointSlices, EndpointControllers, TrafficPolicy, UDP, NodePort, LoadBalancer, HealthCheckNodePort, TerminatingEndpoints]"
	const likeKubeProxy = "profiles: [distribution, kube-proxy]"
	for _, c := range effort.Cases([]struct {
		fault, claim string
		id           spec.ID
	}{
		{"terminating-unused-under-local", terminating, spec.ProxyTerminatingLocalUsed},
		{"terminating-unused-under-local", likeKubeProxy, spec.ProxyTerminatingDrains},
		{"health-check-counts-terminating", terminating, spec.ProxyTerminatingHealthCheckFails},
		{"proxy-name-ignored", likeKubeProxy, spec.ProxyServiceProxyName},
		{"source-ranges-ignored", "profiles: [distribution, LoadBalancer, LoadBalancerSourceRanges]", spec.ProxyLoadBalancerSourceRanges},
	}) {
		// The generated check of the Local policy has Services with these settings too.
		args := "--fault " + c.fault + " --focus proxy-external-local-node-endpoints:*," + string(c.id) + ":*"
		other := args + " --variant another-proxy"
		promiseCase{"", other, 0, nil}.run(t)
		promiseCase{"profiles: [distribution]", other, 0, nil}.run(t)
		for implementation, args := range map[string]string{"": args, "profiles: [distribution, LoadBalancer, LoadBalancerSourceRanges, UDP]": args, c.claim: other} {
			dir := t.TempDir()
			if implementation != "" {
				mustWriteFile(t, filepath.Join(dir, "i.yaml"), implementation)
				args += " --implementation i.yaml"
			}
			expectExitAndOutput(t, dir, 1, string(c.id)+" (MUST)", strings.Fields("run --seed 1 "+args)...)
		}
	}
}

func TestWhatNoAdoptedDocumentPromisesFailsNoMust(t *testing.T) {
	t.Parallel()
	for _, c := range effort.Cases([]promiseCase{
		{"", "--fault both-local-from-inside --focus proxy-*-local-from-cluster:*,proxy-external-local-node-endpoints:*", 0, []spec.ID{spec.ProxyInternalLocalFromCluster}},
		{"", "--fault health-check-port-given-up --focus proxy-health-check-*:*", 0, []spec.ID{spec.ProxyHealthCheckPortRetried}},
		{"", "--fault shared-ingress-one-protocol --focus proxy-loadbalancer-address-shared:*", 0, []spec.ID{spec.ProxyLoadBalancerAddressShared}},
	}) {
		c.run(t)
	}
}

func TestPartialSupportOfAPathIsNoWorseThanNone(t *testing.T) {
	t.Parallel()
	const focus = " --focus proxy-loadbalancer-from-cluster-1,proxy-external-local-from-cluster-1,proxy-every-way*:*,proxy-slice-relabeled-1"
	const other = "--variant another-proxy --fault "
	// A check that --focus names by its ID must be decided, and another proxy can leave this one untested.
	const otherFocus = " --focus proxy-loadbalancer-*r:*,proxy-external-local-from-cluster-1,proxy-every-way*:*,proxy-slice-relabeled-1"
	for _, c := range effort.Cases([]promiseCase{
		{"", "--fault local-pod-external-ip" + focus, 0, []spec.ID{spec.ProxyExternalIPFromPod, spec.ProxyHairpinDeclared}},
		{"", "--fault far-external-ip --lacking routed-client --focus proxy-internal-local-from-cluster-1,proxy-external-ip-from-node-1", 0,
			[]spec.ID{spec.ProxyExternalIPFromNode, spec.ProxyExternalIPFromPod}},
		{"", other + "load-balancer-not-from-inside" + otherFocus, 0, nil},
		{"", other + "pod-far-balancer,local-host-balancer" + otherFocus, 0, nil},
		// kube-proxy must answer on a load balancer IP, and no proxy may choose endpoints by the wrong policy.
		{"", "--fault pod-far-balancer --focus proxy-loadbalancer-from-cluster-1", 1, []spec.ID{spec.ProxyLoadBalancerFromCluster}},
		{"profiles: [distribution, kube-proxy]", other + "pod-far-balancer --focus proxy-loadbalancer-from-cluster-1", 1, []spec.ID{spec.ProxyLoadBalancerFromCluster}},
		{"", other + "external-local-from-inside --focus proxy-external-local-from-cluster-1", 1, []spec.ID{spec.ProxyExternalLocalFromCluster}},
	}) {
		c.run(t)
	}
}

func TestTrafficLeftToTheLoadBalancerIsOutOfScope(t *testing.T) {
	t.Parallel()
	const id = spec.ProxyLoadBalancerFromCluster
	r := promiseCase{"", "--variant another-proxy --fault load-balancer-not-from-inside --focus proxy-loadbalancer-reachable-1," + string(id) + "-1", report.ExitUnknown, nil}.run(t)
	if got := r.ByID()[id]; got.Verdict != result.NotJudged || !got.OutOfScope {
		t.Errorf("%+v, want not tested and out of scope", got)
	}
}

func TestAWrongDeclarationFailsOnlyItsOwnRequirement(t *testing.T) {
	t.Parallel()
	const rejects = spec.ProxyRejectOrDropDeclared
	for _, c := range effort.Cases([]promiseCase{
		{"external-local-without-endpoints: reject", "--focus proxy-external-local-drops-1," + string(rejects), 0, []spec.ID{rejects}},
		{"internal-local-without-endpoints: reject", "--focus proxy-internal-local-drops-1,proxy-endpoint-without-node-remote-1," + string(rejects), 0, []spec.ID{rejects}},
		{"unused-port: drop", "--focus proxy-captures-port-1,proxy-captures-port-2," + string(rejects), 0, []spec.ID{rejects}},
		{"no-endpoints: drop", "--focus proxy-no-endpoints-refused," + string(rejects), 0, []spec.ID{rejects}},
		{"affinity-scope: service", "--focus proxy-affinity-client-ip-3", 0, []spec.ID{spec.ProxyAffinityScopeDeclared}},
		{"affinity-timer: fixed", "--focus proxy-affinity-timeout-1,proxy-affinity-timer-declared", 0, []spec.ID{spec.ProxyAffinityTimerDeclared}},
		{"nodeless-endpoints: local", "--focus proxy-affinity-timeout-5,proxy-endpoint-without-node-remote-1", 0, []spec.ID{spec.ProxyEndpointWithoutNodeRemote}},
		{"hairpin: every-address", "--fault hairpin-cluster-ip-only --focus proxy-hairpin-1,proxy-every-way:*", 0, []spec.ID{spec.ProxyHairpinDeclared}},
		{"proxy-health: port-10256", "--fault healthz-on-loopback --focus proxy-node-drain-*", 0, []spec.ID{spec.ProxyNodeDrainHealth}},
		{"host-access: served", "--without host-access --focus proxy-internal-*:*,proxy-clusterip-*:*", 1, []spec.ID{spec.ProxyHostAccessDeclared}},
	}) {
		c.implementation = "declarations: {" + c.implementation + "}"
		c.run(t)
	}
}

func TestExplainShowsAnAnnouncedConformanceTest(t *testing.T) {
	t.Parallel()
	expectExitAndOutput(t, t.TempDir(), 0, "as a conformance test of Kubernetes v1.41", "explain", "--lang", "en", string(spec.ProxyTargetPortName))
}
