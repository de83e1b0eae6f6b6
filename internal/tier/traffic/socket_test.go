//go:build linux

package traffic

import (
	"net/netip"
	"os"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestAFailedBindClosesItsSocket(t *testing.T) {
	openFiles := func() int {
		entries, err := os.ReadDir("/proc/self/fd")
		if err != nil {
			t.Fatal(err)
		}
		return len(entries)
	}
	const attempts = 200
	before, notLocal := openFiles(), netip.MustParseAddrPort("192.0.2.1:8000")
	for range attempts {
		if _, err := openBoundSocket(nil, &candidate.Probe{Protocol: corev1.ProtocolTCP}, notLocal, notLocal); err == nil {
			t.Fatalf("bound to %s, which is not a local address", notLocal)
		}
	}
	if opened := openFiles() - before; opened > attempts/2 { // goroutines of earlier tests may open a few
		t.Errorf("%d files were left open", opened)
	}
}
