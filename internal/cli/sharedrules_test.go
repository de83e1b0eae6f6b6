package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

const (
	declaresNothing = "declarations: {}"
	servesOnlyPods  = "declarations: {hairpin: not-served, host-access: not-served}"
	asAnotherProxy  = "--variant another-proxy "
)

func TestWhatEveryLegalChoiceSharesIsRequiredOfEveryProxy(t *testing.T) {
	t.Parallel()
	for _, c := range effort.Cases([]struct {
		implementation, args string
		id                   spec.ID
	}{
		{declaresNothing, "--fault first-16-endpoints", spec.ProxyEveryEndpointSelected},
		{servesOnlyPods, "--fault first-16-endpoints", spec.ProxyEveryEndpointSelected},
		{servesOnlyPods, "--fault cluster-ip-in-own-namespace-only", spec.ProxyClusterIPAcrossNamespaces},
		{declaresNothing, "--fault hairpin-lost", spec.ProxyHairpin},
		{declaresNothing, "--fault host-own-cluster-ip", spec.ProxyClusterIPReachable},
		{declaresNothing, "--fault source-ranges-change-refuses", spec.ProxyLoadBalancerSourceRangesAdmit},
		{declaresNothing, "--fault source-ranges-on-node-ports --profile distribution", spec.ProxyLoadBalancerSourceRangesAdmit},
		{declaresNothing, "--fault source-ranges-on-node-ports --lacking routed-client", spec.ProxyLoadBalancerSourceRangesAdmit},
		{declaresNothing, "--fault source-range-of-length-zero-refuses", spec.ProxyLoadBalancerSourceRangesZero},
		{declaresNothing, "--fault terminating-unused-under-local,health-check-counts-terminating", spec.ProxyHealthCheckHealthyServes},
		{declaresNothing, "--fault local-fallback-outlasts-rollout", spec.ProxyTerminatingAvoided},
		{declaresNothing, "--fault streams-cut --profile distribution", spec.ProxyStreamIntact},
		{declaresNothing, "--fault one-local-policy-refuses-inside", spec.ProxyPolicyKeepsExternalIP},
		{declaresNothing, "--fault ready-terminating-unused", spec.ProxyPolicyReadyBackends},
	}) {
		dir := t.TempDir()
		mustWriteFile(t, filepath.Join(dir, "i.yaml"), c.implementation)
		args := "run --seed 1 --implementation i.yaml " + asAnotherProxy + c.args + " --focus " + string(c.id) + ":*"
		expectExitAndOutput(t, dir, 1, string(c.id)+" (MUST)", strings.Fields(args)...)
	}
}

func TestLegalChoicesPassTheSharedRequirements(t *testing.T) {
	t.Parallel()
	const focus = " --focus proxy-health-check-healthy-serves:*,proxy-loadbalancer-source-ranges-admit:*,proxy-terminating-avoided:*," +
		"proxy-stream-intact:*,proxy-policy-*:*,proxy-clusterip-*:*"
	for _, args := range effort.Cases([]string{
		"--fault terminating-unused-under-local", "--fault health-check-counts-terminating", "--fault source-ranges-ignored --profile distribution",
		"--without host-access", "--variant connect-time-translation",
	}) {
		r := promiseCase{declaresNothing, asAnotherProxy + args + focus, 0, nil}.run(t)
		for _, id := range []spec.ID{spec.ProxyHealthCheckHealthyServes, spec.ProxyLoadBalancerSourceRangesAdmit, spec.ProxyStreamIntact} {
			if got := r.ByID()[id].Verdict; got != result.Conformant {
				t.Errorf("%s: %s is %s", args, id, got)
			}
		}
	}
}

func TestKubeProxyMustEnforceSourceRangesUnderDistribution(t *testing.T) {
	t.Parallel()
	const id = spec.ProxyLoadBalancerSourceRanges
	promiseCase{"", "--profile distribution --fault source-ranges-ignored --focus " + string(id) + "-1", 1, []spec.ID{id}}.run(t)
}
