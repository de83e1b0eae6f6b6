package cli

import (
	"fmt"
	"path/filepath"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// kube-apiserver leaks the node port of an interrupted update. That leak must not fail unrelated requirements, nor hide other bugs.
func TestLeakedNodePorts(t *testing.T) {
	t.Parallel()
	const (
		band    = 86
		create  = "alloc-dry-run-create-keeps-nothing: *lower-band nodePort*"
		update  = "alloc-dry-run-update-keeps-nothing: *a node port*"
		request = "alloc-node-port-static-any-band: *either the lower or the upper*"
		probed  = "alloc-node-port-concurrent-static: *lower-band*"
	)
	for _, c := range effort.Cases([]struct {
		name         string
		used, leaked int32
		faults       []*fault.Fault
		checks       []string
		want         int
	}{
		{"one port is left", 0, band - 1, nil, []string{create, update, request, probed}, 0},
		{"a dry run reserves it", 0, band - 1, []*fault.Fault{fault.Named("dry-run-reserves")}, []string{create, update}, 1},
		{"dry runs that reserve ports fail no other check", 0, 0, []*fault.Fault{fault.Named("dry-run-reserves")}, []string{probed}, 0},
		{"no port of the band can be requested", 0, band, nil, []string{request}, report.ExitUnknown},
		{"the only unused ports have leaked", band - 2, 2, nil, []string{request, probed}, report.ExitUnknown},
	}) {
		for _, focus := range c.checks {
			t.Run(c.name+"/"+focus, func(t *testing.T) {
				faults := fault.Of(c.faults...)
				if c.leaked > 0 {
					faults = faults.With(fault.Named("delete-keeps-node-ports"))
				}
				s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", faults: faults})
				services := s.admin.CoreV1().Services(metav1.NamespaceDefault)
				for i := range c.used + c.leaked {
					svc := check.Service(fmt.Sprint("other-", i), check.OfType(corev1.ServiceTypeNodePort), check.WithPorts(corev1.ServicePort{Port: 80, NodePort: 30000 + i}))
					_, err := services.Create(t.Context(), svc, metav1.CreateOptions{})
					if err == nil && i < c.leaked {
						err = services.Delete(t.Context(), svc.Name, metav1.DeleteOptions{})
					}
					if err != nil {
						t.Fatal(err)
					}
				}
				stdout, stderr, code := runConformance(t, t.TempDir(), append(s.arguments("run"), "--focus", focus, "--expectations", "none", "--parallel", "1", "--seed", "1")...)
				if code != c.want {
					t.Errorf("exit code %d, want %d\n%s%s", code, c.want, stdout, stderr)
				}
			})
		}
	}
}

// A rejected create request must not be blamed for addresses that earlier dry runs leaked. If that request does leak, the check must still fail.
func TestAddressesThatLeakedEarlier(t *testing.T) {
	t.Parallel()
	for want, faults := range map[result.Verdict][]*fault.Fault{result.Conformant: nil, result.NonConformant: {fault.Named("refused-dual-stack-keeps-address")}} {
		s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/20,fd00:10:96::/112", faults: fault.Of(fault.Named("dry-run-reserves")).With(faults...)})
		for range 400 {
			_, err := s.admin.CoreV1().Services(metav1.NamespaceDefault).Create(t.Context(), check.Service("tried"), metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
			if err != nil {
				t.Fatal(err)
			}
		}
		dir := t.TempDir()
		stdout, stderr, _ := runConformance(t, dir, append(s.arguments("run"), "--disposable", "--expectations", "none", "--seed", "1", "--report-dir", dir,
			"--focus", "alloc-refused-dual-stack-create-leaks-nothing-1")...)
		r, err := report.Open(filepath.Join(dir, report.JSONFile))
		if err != nil || len(r.Checks) != 1 || r.Checks[0].Verdict != want {
			t.Errorf("want one check that is %s (%v)\n%s%s", want, err, stdout, stderr)
		}
	}
}
