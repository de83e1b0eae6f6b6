//go:build linux

package agent

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestShortNamesGoThroughTheSearchListOfThePod(t *testing.T) {
	file := filepath.Join(t.TempDir(), "resolv.conf")
	if err := os.WriteFile(file, []byte("nameserver 10.96.0.10\nsearch ns.svc.k8s.test svc.k8s.test k8s.test example.com\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	pod, err := readResolvConf(file)
	if err != nil {
		t.Fatal(err)
	}
	r := startTestAgent(t, Config{})
	pod.server, _ = startFakeDNS(t) // the fake server has an A record for every name, and no other records
	r.resolvConf = func() (resolvConf, error) { return pod, nil }
	from := candidate.PodName{Namespace: "ns", Name: "client"}
	got, err := r.client.Resolve(t.Context(), "", "",
		[]candidate.Question{{Name: "app", Type: candidate.A, From: from}, {Name: "app", Type: candidate.AAAA, From: from}})
	if err != nil {
		t.Fatal(err)
	}
	if len(got[0].Records) != 1 || got[0].Records[0].Name != "app" {
		t.Errorf("got %+v, want one record of the short name", got[0])
	}
	if want := "tried app.ns.svc.k8s.test, app.svc.k8s.test, app.k8s.test"; got[1].Said != candidate.NoName || got[1].Reason != want {
		t.Errorf("got %+v, want no such name: %s", got[1], want)
	}
}
