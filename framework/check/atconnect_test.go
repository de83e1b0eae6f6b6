package check

import (
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestARejectedConnectCallIsNotTheNetworksError(t *testing.T) {
	icmp := candidate.Outcome{Result: candidate.Unreachable, Error: "no route to host"}
	atConnect := icmp
	atConnect.AtConnect = true
	for _, unused := range []candidate.Outcome{icmp, atConnect} {
		for _, service := range []candidate.Outcome{icmp, atConnect} {
			c := Case{From: Host("node"), Want: ConnectionRefused()}
			n := &Network{unassignedAddressErrors: map[clientAndIPFamily]string{{from: c.From}: unreachableErrorText(&unused)}}
			if got := c.Want.Met(n.markRouterErrors(t.Context(), []Case{c}, [][]candidate.Outcome{{service}})[0]); got != (unused != service) {
				t.Errorf("unused address %+v, Service %+v: refused is %t", unused, service, got)
			}
		}
	}
}
