package cli

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

func rejectPodSecurityLabel(o metav1.Object) string {
	return rejectUnless(o.GetLabels()[testobjects.PodSecurityLabel] == "", "Unauthorized")
}

func rejectPodWithoutProbes(p *corev1.Pod) string {
	return rejectUnless(p.Spec.Containers[0].LivenessProbe != nil && p.Spec.Containers[0].ReadinessProbe != nil, "denied by rule 7")
}

func TestARunAdaptsWhatNoCheckDependsOn(t *testing.T) {
	t.Parallel()
	var refusals atomic.Int64
	s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", intercept: admissionHandler(func(o metav1.Object) string {
		reason := rejectPodSecurityLabel(o) + podPolicy(rejectPodWithoutProbes)(o)
		if p, ok := o.(*corev1.Pod); ok && reason == "" {
			reason = rejectUnless(p.Spec.SecurityContext.RunAsUser == nil, "runAsUser: Invalid value")
		}
		if reason != "" {
			refusals.Add(1)
		}
		return reason
	})})
	c, findings := runPreflight(t, s)
	if !allFindingsOK(findings) || !sendsTraffic(c) || len(c.Adaptations()) != 3 || !strings.Contains(findings, "to satisfy admission") {
		t.Fatalf("adaptations %q:\n%s", c.Adaptations(), findings)
	}
	before := refusals.Load()
	lease, err := c.DataPlane(t.Context(), candidate.DataPlaneRequest{LendNamespace: true})
	if err != nil {
		t.Fatal(err)
	}
	defer lease.Release()
	if _, err := lease.LendPod(t.Context(), "node-2", nil); err != nil || refusals.Load() != before || !lease.Access().Metadata.NoPodSecurityLabel {
		t.Errorf("%d more refusals, metadata %+v, error %v", refusals.Load()-before, lease.Access().Metadata, err)
	}
}

func TestWhatARunCannotAdaptToIsNamedBeforehand(t *testing.T) {
	t.Parallel()
	var selectors sync.Map
	for name, c := range map[string]struct {
		clusterOptions fakeClusterOptions
		flags          []string
		want           string
		traffic        bool
	}{
		"the user's own Pod Security label": {
			clusterOptions: fakeClusterOptions{intercept: admissionHandler(rejectPodSecurityLabel)}, flags: []string{"--namespace-label=" + testobjects.PodSecurityLabel + "=privileged"},
			want: "problem admission: the cluster refuses a Namespace",
		},
		"no host network without the label": {
			clusterOptions: fakeClusterOptions{intercept: admissionHandler(func(o metav1.Object) string {
				return rejectPodSecurityLabel(o) + podPolicy(func(p *corev1.Pod) string { return rejectUnless(!p.Spec.HostNetwork, "violates PodSecurity") })(o)
			})},
			want: "not used, because admission rejects pods with hostNetwork", traffic: true,
		},
		"a rule behind the probes": {
			clusterOptions: fakeClusterOptions{intercept: admissionHandler(podPolicy(func(p *corev1.Pod) string { return cmp.Or(rejectPodWithoutProbes(p), "unknown registry") }))},
			want:           "unknown registry; name an image",
		},
		"equal selectors": {
			clusterOptions: fakeClusterOptions{intercept: admissionHandler(func(o metav1.Object) string {
				svc, ok := o.(*corev1.Service)
				if !ok {
					return ""
				}
				first, _ := selectors.LoadOrStore(svc.Spec.Selector["app"], svc.Name)
				return rejectUnless(first == svc.Name, "same selector as another Service")
			})},
			want: "warning admission: checks that create two Services with the same selector will be unknown", traffic: true,
		},
		"an unavailable APIService": {
			clusterOptions: fakeClusterOptions{intercept: func(w http.ResponseWriter, r *http.Request) bool {
				return r.URL.Path == "/apis" && respondJSON(w, http.StatusOK, json.RawMessage(`{"items":[
					{"metadata":{"name":"apps"},"versions":[{"version":"v1","freshness":"Current"}]},
					{"metadata":{"name":"metrics.k8s.io"},"versions":[{"version":"v1beta1","freshness":"Stale"}]}]}`))
			}},
			want: "stay Terminating while these APIServices are unavailable: v1beta1.metrics.k8s.io;", traffic: true,
		},
		"no cluster CIDR": {
			clusterOptions: fakeClusterOptions{clusterCIDRSetting: `clusterCIDR: ""`},
			want:           "warning kube-proxy: expect proxy-external-local-from-cluster to fail", traffic: true,
		},
		"nodes of one IP family": {
			clusterOptions: fakeClusterOptions{cidrs: "10.96.0.0/16,fd00:10:96::/112"},
			want:           "warning network: some checks will be unknown, because node node-1 has no IPv6 address", traffic: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			c.clusterOptions.cidrs = cmp.Or(c.clusterOptions.cidrs, "10.96.0.0/16")
			cluster, findings := runPreflight(t, startFakeCluster(t, c.clusterOptions), c.flags...)
			if !strings.Contains(findings, c.want) || c.traffic != (sendsTraffic(cluster) && !strings.Contains(findings, "problem")) {
				t.Errorf("want %q, and traffic %t:\n%s", c.want, c.traffic, findings)
			}
		})
	}
}

func TestARunSurvivesATunnelThatLosesRequests(t *testing.T) {
	t.Parallel()
	var seen sync.Map
	c, findings := runPreflight(t, startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", shouldTimeOut: func(r *http.Request) bool {
		_, again := seen.LoadOrStore(r.URL.Path, true) // only the first request to each URL path times out
		return !again && strings.Contains(r.URL.Path, "/proxy/") && !strings.Contains(r.URL.Path, "/again/")
	}}))
	if !allFindingsOK(findings) || !sendsTraffic(c) {
		t.Error(findings)
	}
}

func TestChecksLearnWhichProtocolsAFirewallBlocks(t *testing.T) {
	t.Parallel()
	for closed, want := range map[uint16][]string{1: nil, 8080: {"TCP", "UDP"}} {
		c, findings := runPreflight(t, startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", isPortBlocked: func(port uint16) bool { return port == closed }}))
		if got := c.Describe().BlockedProtocols; !slices.Equal(got, want) {
			t.Errorf("port %d: %v\n%s", closed, got, findings)
		}
	}
}
