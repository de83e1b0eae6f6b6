//go:build linux

package traffic

import (
	"os/exec"
	"sync"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
)

// repeatDuringForks calls f repeatedly while this process starts child processes, as the lab does.
func repeatDuringForks(t *testing.T, f func()) {
	t.Helper()
	var forking sync.WaitGroup
	defer forking.Wait()
	done := make(chan struct{})
	forking.Go(func() {
		defer close(done)
		for range 200 {
			if err := exec.Command("true").Run(); err != nil {
				t.Error(err)
				return
			}
		}
	})
	for !t.Failed() {
		f()
		select {
		case <-done:
			return
		default:
		}
	}
}

func TestSourcePortIsReusableDuringForks(t *testing.T) {
	_, ports := startServer(t, tcp, udp)
	for name, probe := range map[string]candidate.Probe{
		"TCP":             {To: addrPort(loopback4, ports[0]), Protocol: tcp},
		"UDP":             {To: addrPort(loopback4, ports[1]), Protocol: udp},
		"unconnected UDP": {To: addrPort(loopback4, ports[1]), Protocol: udp, Unconnected: true},
	} {
		t.Run(name, func(t *testing.T) {
			p := newProber(t)
			probe.SourcePort, probe.Count = freePort(t), 2
			repeatDuringForks(t, func() { expectResult(t, send(t, p, probe), candidate.Answered) })
		})
	}
}

func TestBackendPortIsReusableDuringForks(t *testing.T) {
	first, _ := startServer(t, tcp, udp)
	first.Close()
	repeatDuringForks(t, func() {
		s, err := Serve(pod, first.Ports(), nil)
		if err != nil {
			t.Fatal(err)
		}
		s.Close()
	})
}
