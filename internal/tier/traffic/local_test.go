//go:build linux

package traffic

import (
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestAClientReportsItsOwnAddress(t *testing.T) {
	for _, a := range loopbackAddresses() {
		_, ports := startServer(t, tcp)
		if o := send(t, newProber(t), candidate.Probe{To: addrPort(a, ports[0]), Protocol: tcp})[0]; !o.Local.IsValid() || o.Local != o.Source.Addr().Unmap() {
			t.Errorf("the client reports %s, and the backend saw %s", o.Local, o.Source)
		}
	}
}
