package impact

import (
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
)

const manifests = `
{kind: Service, metadata: {name: plain}, spec: {selector: {a: b}, ports: [{port: 80}]}}
---
{kind: Service, metadata: {name: sticky}, spec: {selector: {a: b}, sessionAffinity: ClientIP}}
---
{kind: Service, metadata: {name: ingress}, spec: {selector: {a: b}, type: LoadBalancer, externalTrafficPolicy: Local}}
---
{kind: Service, metadata: {name: alias}, spec: {type: ExternalName}}
---
{kind: Service, metadata: {name: sctp}, spec: {selector: {a: b}, ports: [{port: 80, protocol: SCTP}]}}
`

func published(t *testing.T, path string) *report.Report {
	t.Helper()
	r, err := bundle.OpenReport("../../../reports/" + path + "/bundle.tar.gz")
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestFromKubeProxyToCilium(t *testing.T) {
	t.Parallel()
	kubeProxy, cilium := published(t, "kind/v1.37.1/iptables"), published(t, "cilium/v1.20.2/kind")
	services, err := Read([]string{"-"}, strings.NewReader("---"+manifests))
	if err != nil {
		t.Fatal(err)
	}
	m := Of(kubeProxy, cilium, services)
	for title, want := range map[string][]string{
		"With sessionAffinity: ClientIP, clients stay with a pod that becomes unready.":                                {"sticky"},
		"With externalTrafficPolicy: Local, a node without endpoints rejects external traffic instead of dropping it.": {"ingress"},
	} {
		if i := slices.IndexFunc(m.Changes, func(c Change) bool { return c.Title == title }); i < 0 || !slices.Equal(m.Changes[i].Services, want) {
			t.Errorf("%s does not name %s: %+v", title, want, m.Changes)
		}
	}
	// Cilium proxies only the external IPs of an ExternalName Service, and kube-proxy's DNS server has the same bug.
	for _, c := range m.Changes {
		if slices.Contains(c.Services, "plain") || slices.Contains(c.Services, "alias") {
			t.Errorf("%s names %s", c.Title, c.Services)
		}
	}
	unclaimed := func(g Gap) bool { return g.Reason == report.NotClaimed && slices.Equal(g.Services, []string{"sctp"}) }
	if !m.BreaksMust() || m.Services != 5 || !slices.ContainsFunc(m.Untested, unclaimed) {
		t.Errorf("%+v", m)
	}

	if same := Of(cilium, cilium, services); len(same.Changes) > 0 || same.BreaksMust() {
		t.Errorf("a report differs from itself: %+v", same.Changes)
	}
	back := Of(cilium, kubeProxy, services)
	if !slices.ContainsFunc(back.Changes, func(c Change) bool { return c.Kind == report.FixedBug && slices.Equal(c.Services, []string{"sticky"}) }) {
		t.Errorf("no fix on the way back: %+v", back.Changes)
	}
	var screen strings.Builder
	WriteByField(&screen, &Text, ByField(kubeProxy, cilium))
	if n := strings.Count(screen.String(), "\n"); n > 60 || !strings.Contains(screen.String(), "\nexternalIPs\n  Nodes cannot reach the external IP. (SHOULD)\n") {
		t.Errorf("%d lines:\n%s", n, &screen)
	}
}
