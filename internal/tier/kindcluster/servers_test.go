package kindcluster

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/apiservers"
	"github.com/service-conformance/conformance/internal/util/kubeversion"
)

func TestServersHaveTheFlagsOfTheClusterButForRangesAndPort(t *testing.T) {
	const etcd = "--etcd-servers=https://127.0.0.1:2379"
	for _, c := range []struct {
		args, want        string
		hasServiceCIDRAPI bool
	}{
		{"--advertise-address=172.18.0.2 --secure-port=6443 --service-cluster-ip-range=10.96.0.0/24 --v=2 --audit-log-path=/log", "--v=2", true},
		{"serve --secure-port 6443 --profiling --etcd-prefix /own --v 2", "serve --profiling --v=2", true},
		{"--feature-gates A=true,MultiCIDRServiceAllocator=false", "--feature-gates=A=true,MultiCIDRServiceAllocator=false", false},
		{"--runtime-config=networking.k8s.io/v1/servicecidrs=false", "--runtime-config=networking.k8s.io/v1/servicecidrs=false", false},
	} {
		s := &Servers{version: kubeversion.Version{Minor: 35}}
		if err := s.readFlags(append(strings.Fields(c.args), etcd)); err != nil || strings.Join(s.inheritedFlags, " ") != c.want+" "+etcd || s.hasServiceCIDRAPI != c.hasServiceCIDRAPI {
			t.Errorf("%s: flags %q, ServiceCIDR API %t, error %v", c.args, s.inheritedFlags, s.hasServiceCIDRAPI, err)
		}
		if slices.Contains(s.Capabilities(), spec.ServiceCIDRController) {
			t.Error("a cluster without kube-controller-manager offers the ServiceCIDR controller")
		}
	}
	if err := new(Servers).readFlags([]string{"--listen=:6443", "--upstream=:6444"}); err == nil {
		t.Error("a server without storage flags is accepted")
	}
}

func TestTheAdvertisedAddressIsOfTheFamilyOfTheRange(t *testing.T) {
	node := netip.MustParseAddr("172.18.0.2")
	for cidr, want := range map[string]string{"10.96.0.0/24": "172.18.0.2", "fd00:10:96::/112": "2001:db8::1"} {
		v := &extraServer{servers: &Servers{address: node}, ranges: apiservers.Ranges{Primary: netip.MustParsePrefix(cidr)}}
		if got := v.advertiseAddress(); got != want {
			t.Errorf("%s: %s, want %s", cidr, got, want)
		}
	}
}

func TestTheMatrixHasTheRangesOfTheWorkedExamplesAndBothFamilies(t *testing.T) {
	files := Matrix()
	if err := Compatible(files); err != nil {
		t.Fatal(err)
	}
	all := ""
	traffic := 0
	for _, f := range files {
		all += f.ServiceCIDR + " "
		if f.Workers == nil || *f.Workers > 0 {
			traffic++
		}
	}
	for _, want := range []string{"10.96.0.0/24 ", "10.96.0.0/20 ", "10.96.0.0/16 ", ",fd00:"} {
		if !strings.Contains(all, want) {
			t.Errorf("no cluster has %s: %s", want, all)
		}
	}
	if traffic != 1 {
		t.Errorf("%d clusters have nodes for traffic", traffic)
	}
}
