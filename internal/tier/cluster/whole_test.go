package cluster

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient/fromclientset"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/tier/kubeproxy"
	"github.com/service-conformance/conformance/internal/util/insist"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

func serviceWithClusterIP(namespace, name, address string) *corev1.Service {
	return &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name, ResourceVersion: "7", UID: "u"}, Spec: corev1.ServiceSpec{ClusterIP: address, ClusterIPs: []string{address}}}
}

// disposableCluster returns a disposable cluster with the "kubernetes" Service, the DNS Service and other objects.
func disposableCluster(t *testing.T, others ...runtime.Object) *Cluster {
	t.Helper()
	client := fake.NewClientset(append(others, serviceWithClusterIP("default", "kubernetes", "10.96.0.1"), serviceWithClusterIP("kube-system", "kube-dns", "10.96.0.10"))...)
	return &Cluster{client: fromclientset.Of(client), options: Options{Disposable: true}, cidrs: []netip.Prefix{netip.MustParsePrefix("10.96.0.0/24")}, nodePorts: spec.DefaultNodePorts}
}

func dnsClusterIP(t *testing.T, c *Cluster) string {
	t.Helper()
	svc, err := c.client.CoreV1().Services("kube-system").Get(t.Context(), "kube-dns", metav1.GetOptions{})
	if err != nil {
		return ""
	}
	return svc.Spec.ClusterIP
}

func TestTheDNSIsSetAsideWhileACheckHasTheRange(t *testing.T) {
	c := disposableCluster(t)
	lease, err := c.ControlPlane(t.Context(), candidate.Request{Exclusive: true, ServiceCIDRs: c.cidrs})
	if err != nil {
		t.Fatal(err)
	}
	if dnsClusterIP(t, c) != "" {
		t.Error("the Service of the DNS is still there")
	}
	lease.Release()
	if got := dnsClusterIP(t, c); got != "10.96.0.10" {
		t.Errorf("the DNS came back with address %q", got)
	}
	if kept, err := c.client.CoreV1().ConfigMaps("kube-system").List(t.Context(), metav1.ListOptions{}); err != nil || len(kept.Items) > 0 {
		t.Errorf("what was set aside is kept: %v, %v", kept.Items, err)
	}
}

// A run that is killed during an exclusive lease leaves the DNS Service deleted. The next run restores it.
func TestTheDNSOfAKilledRunIsPutBack(t *testing.T) {
	c := disposableCluster(t)
	if err := c.backUpAndDeleteDNS(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := c.putBack(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := dnsClusterIP(t, c); got != "10.96.0.10" {
		t.Errorf("the DNS came back with address %q", got)
	}
}

func TestOtherServicesStayWhileACheckHasTheRange(t *testing.T) {
	c := disposableCluster(t, serviceWithClusterIP("shop", "web", "10.96.0.77"))
	lease, err := c.ControlPlane(t.Context(), candidate.Request{Exclusive: true, ServiceCIDRs: c.cidrs})
	if err != nil {
		t.Fatal(err)
	}
	defer lease.Release()
	if _, err := c.client.CoreV1().Services("shop").Get(t.Context(), "web", metav1.GetOptions{}); err != nil {
		t.Error(err)
	}
}

func TestADisposableClusterIsFilledUpToASlash20(t *testing.T) {
	for cidr, want := range map[string]bool{"10.96.0.0/24": true, "10.96.0.0/20": true, "10.96.0.0/19": false, "fd00::/112": false} {
		c := disposableCluster(t)
		c.cidrs = []netip.Prefix{netip.MustParsePrefix(cidr)}
		c.describeOwn()
		if c.description.Has(spec.SmallServiceCIDR) != want {
			t.Errorf("%s: want %t, have %v", cidr, want, c.description.Capabilities)
		}
	}
}

func TestWhatAClusterCannotOfferIsNotJudgedAndSaysWhatWould(t *testing.T) {
	inUse := disposableCluster(t)
	inUse.options.Disposable = false
	for name, c := range map[string]struct {
		request candidate.Request
		by      string
	}{
		"the whole range":         {candidate.Request{Exclusive: true}, "--disposable"},
		"another range":           {candidate.Request{ServiceCIDRs: []netip.Prefix{netip.MustParsePrefix("10.96.0.0/20")}}, "10.96.0.0/20"},
		"both families":           {candidate.Request{DualStack: true}, "dual-stack"},
		"another node-port range": {candidate.Request{NodePorts: "30000-30063", Exclusive: true}, "--tier lab or kind"},
		"a server that may end":   {candidate.Request{OwnServer: true, Exclusive: true}, "--tier lab or kind"},
	} {
		_, err := inUse.ControlPlane(t.Context(), c.request)
		if u := candidate.AsUnavailable(err); u == nil || u.NotBound || !strings.Contains(u.JudgedBy, c.by) {
			t.Errorf("%s: %+v", name, u)
		}
	}
}

type recordingServers struct{ requests []candidate.Request }

func (*recordingServers) Capabilities() []spec.Capability {
	return []spec.Capability{spec.ChosenServiceCIDR}
}
func (*recordingServers) Close(context.Context) error { return nil }
func (s *recordingServers) ControlPlane(_ context.Context, q candidate.Request) (candidate.ControlPlane, error) {
	s.requests = append(s.requests, q)
	return nil, errors.New("noted")
}

func TestServersHaveWhatTheClusterHasNot(t *testing.T) {
	c, beside := disposableCluster(t), &recordingServers{}
	c.options.Servers = beside
	own := c.cidrs
	for name, test := range map[string]struct {
		request candidate.Request
		beside  bool
	}{
		"any control plane":          {candidate.Request{}, false},
		"its own range":              {candidate.Request{ServiceCIDRs: own}, false},
		"its own range alone":        {candidate.Request{ServiceCIDRs: own, Exclusive: true}, false},
		"its own node ports alone":   {candidate.Request{ServiceCIDRs: own, NodePorts: spec.DefaultNodePorts.String(), Exclusive: true}, false},
		"another node-port range":    {candidate.Request{ServiceCIDRs: own, NodePorts: "30000-30063", Exclusive: true}, true},
		"another range":              {candidate.Request{ServiceCIDRs: []netip.Prefix{netip.MustParsePrefix("10.96.0.0/29")}, Exclusive: true}, true},
		"both families":              {candidate.Request{DualStack: true}, true},
		"its own range and a server": {candidate.Request{ServiceCIDRs: own, OwnServer: true, Exclusive: true}, true},
	} {
		beside.requests = nil
		lease, err := c.ControlPlane(t.Context(), test.request)
		if (len(beside.requests) == 1) != test.beside {
			t.Errorf("%s: asked beside %v, %v", name, beside.requests, err)
		}
		if err == nil {
			lease.Release()
		}
	}
}

func TestWhoWaitsForTheClusterAloneComesBeforeLaterOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var turns turn
		first, err := turns.lockShared(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var order []string
		go func() {
			release, _ := turns.lockExclusive(t.Context())
			order = append(order, "alone")
			release()
		}()
		synctest.Wait()
		go func() {
			release, _ := turns.lockShared(t.Context())
			order = append(order, "shared")
			release()
		}()
		synctest.Wait()
		if len(order) > 0 {
			t.Errorf("%v went on beside the first one", order)
		}
		first()
		first() // a second release must be harmless
		synctest.Wait()
		if strings.Join(order, ",") != "alone,shared" {
			t.Errorf("order %v", order)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		release, _ := turns.lockShared(t.Context())
		if _, err := turns.lockExclusive(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("error %v", err)
		}
		release()
		again, err := turns.lockShared(t.Context()) // the waiter that timed out no longer blocks others
		if err != nil {
			t.Fatal(err)
		}
		again()
	})
}

func TestWhatKubeProxyDeclaresFollowsFromItsConfiguration(t *testing.T) {
	no := false
	var local, elsewhere, chosen, primary, everywhere kubeproxy.Configuration
	local.IPTables.LocalhostNodePorts = &no
	elsewhere.HealthzBindAddress = "127.0.0.1:1234"
	chosen.NodePortAddresses = []string{"10.0.0.0/8"}
	primary.NodePortAddresses = []string{"primary"}
	everywhere.NodePortAddresses = []string{"0.0.0.0/0", "::/0"}
	for name, c := range map[string]struct {
		configuration kubeproxy.Configuration
		mode          string
		declared      spec.Declarable
		want          string
	}{
		"the timeout of affinity":       {kubeproxy.Configuration{}, environment.IPTables, spec.AffinityTimeout, "settable"},
		"loopback by default":           {kubeproxy.Configuration{}, environment.IPTables, spec.NodePortLoopback, "served"},
		"loopback in nftables mode":     {kubeproxy.Configuration{}, environment.NFTables, spec.NodePortLoopback, "not-served"},
		"loopback switched off":         {local, environment.IPTables, spec.NodePortLoopback, "not-served"},
		"loopback beside chosen ones":   {chosen, environment.IPTables, spec.NodePortLoopback, "not-served"},
		"loopback beside the primary":   {primary, environment.IPTables, spec.NodePortLoopback, "not-served"},
		"loopback among all addresses":  {everywhere, environment.IPTables, spec.NodePortLoopback, "served"},
		"loopback by the keyword all":   {kubeproxy.Configuration{NodePortAddresses: []string{"all"}}, environment.IPTables, spec.NodePortLoopback, "served"},
		"loopback in a mixed list":      {kubeproxy.Configuration{NodePortAddresses: []string{"primary", "10.0.0.0/8", "localhost"}}, environment.IPTables, spec.NodePortLoopback, "served"},
		"loopback and nftables mode":    {chosen, environment.NFTables, spec.NodePortLoopback, "not-served"},
		"health on its port":            {kubeproxy.Configuration{HealthzBindAddress: "0.0.0.0:10256"}, environment.IPTables, spec.ProxyHealth, "port-10256"},
		"health of nobody knows where":  {elsewhere, environment.IPTables, spec.ProxyHealth, ""},
		"local policy without endpoint": {kubeproxy.Configuration{}, environment.IPVS, spec.InternalLocalWithoutEndpoints, "reject"},
	} {
		if got := c.configuration.DeclarationsOf(c.mode, "")[c.declared]; got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestCleanupIncludesOnlyTheNodesThatACheckExcluded(t *testing.T) {
	c := disposableCluster(t, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "ours"}},
		&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "theirs", Labels: map[string]string{corev1.LabelNodeExcludeBalancers: ""}}})
	if err := insist.Patch(t.Context(), c.client.CoreV1().Nodes(), "ours", types.MergePatchType, testobjects.NodeExclusion("abc")); err != nil {
		t.Fatal(err)
	}
	if _, err := Cleanup(t.Context(), c.client, 0); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]int{"ours": 0, "theirs": 1} {
		if node, err := c.client.CoreV1().Nodes().Get(t.Context(), name, metav1.GetOptions{}); err != nil || len(node.Labels) != want {
			t.Errorf("node %v, error %v", node, err)
		}
	}
}

func TestLoopbackDeclarationInNFTablesMode(t *testing.T) {
	const localhost, gate = "--nodeport-addresses=primary,localhost", " --feature-gates=A=true,KubeProxyNFTablesLocalhostNodePorts="
	for _, c := range []struct{ flags, version, want string }{
		{localhost, "v1.37.1", "not-served"},
		{localhost + gate + "true", "v1.37.1", "served"},
		{localhost, "v1.38.0-rc.0", "served"},
		{localhost + gate + "false", "v1.38.0", "not-served"},
		{localhost, "", ""},
		{"--nodeport-addresses=127.0.0.1/32", "v1.38.0", "served"},
		{"--nodeport-addresses=all", "v1.38.0", "not-served"},
		{"--nodeport-addresses=::1/128", "v1.38.0", "not-served"},
	} {
		if got := configurationFromFlags(c.flags).DeclarationsOf(environment.NFTables, c.version)[spec.NodePortLoopback]; got != c.want {
			t.Errorf("%s on %q: got %q, want %q", c.flags, c.version, got, c.want)
		}
	}
}
