package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

func TestNoNodePortShadowsAPortOfTheNodes(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	for _, ports := range []spec.PortRange{{First: 1, Last: 65535}, {First: 80, Last: 32767}, {First: 9000, Last: 11000}} {
		s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/24", nodePorts: ports})
		events, err := s.admin.CoreV1().Services("").Watch(t.Context(), metav1.ListOptions{})
		if err != nil {
			t.Fatal(err)
		}
		stored := map[int32]bool{}
		var watching sync.WaitGroup
		watching.Go(func() {
			for e := range events.ResultChan() {
				if svc, ok := e.Object.(*corev1.Service); ok {
					stored[svc.Spec.HealthCheckNodePort] = true
					for _, p := range svc.Spec.Ports {
						stored[p.NodePort] = true
					}
				}
			}
		})
		stdout, stderr, code := runConformance(t, t.TempDir(), s.arguments("run --suite allocation,apischema --seed 1 --parallel 1"+skipLargeFillsFlag)...)
		events.Stop()
		watching.Wait()
		if code != 0 || !strings.Contains(stdout, ports.String()) {
			t.Errorf("%s: exit code %d\n%s%s", ports, code, stdout, stderr)
		}
		delete(stored, 0)
		for port := range stored {
			if !spec.DefaultNodePorts.Contains(int(port)) {
				t.Errorf("%s: a Service got node port %d", ports, port)
			}
		}
		if ports.Contains(30000) && len(stored) == 0 {
			t.Errorf("%s: no node port was tested", ports)
		}
	}
}

func TestNodePortRangeIsNeverAssumedSilently(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		first      int
		flag, want string
		code       int
	}{
		{30000, "", "30000-32767, assumed", 0},
		{80, "", "specify it with --node-port-range", report.ExitUsage},
		{80, " --node-port-range 80-32767", "80-32767; only 30000-32767", 0},
	} {
		var hidden atomic.Bool
		s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/24", nodePorts: spec.PortRange{First: c.first, Last: 32767}, intercept: func(w http.ResponseWriter, r *http.Request) bool {
			return r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/services") && !strings.Contains(r.URL.Path, "-run/") && !hidden.Swap(true) && respondJSON(w, http.StatusUnprocessableEntity, metav1.Status{})
		}})
		stdout, stderr, code := runConformance(t, t.TempDir(), s.arguments("run --focus api-port-names-unique"+c.flag)...)
		if code != c.code || !strings.Contains(stdout+stderr, c.want) {
			t.Errorf("%+v: exit code %d\n%s%s", c, code, stdout, stderr)
		}
	}
}

func (s *fakeCluster) snapshotObjects(t *testing.T) []string {
	t.Helper()
	all := []string{fmt.Sprint("backup: ", s.dnsBackup.Load() != nil)}
	for _, path := range []string{"/api/v1/namespaces", "/api/v1/services", check.ServiceCIDRs, "/apis/networking.k8s.io/v1/ipaddresses"} {
		var list struct {
			Items []struct {
				Metadata metav1.ObjectMeta
				Spec     json.RawMessage
			}
		}
		data, err := s.admin.CoreV1().RESTClient().Get().AbsPath(path).DoRaw(t.Context())
		if err = errors.Join(err, json.Unmarshal(data, &list)); err != nil {
			t.Fatal(err)
		}
		for _, o := range list.Items {
			all = append(all, fmt.Sprint(path, o.Metadata.Namespace, o.Metadata.Name, o.Metadata.Finalizers, string(o.Spec)))
		}
	}
	return all
}

// killAfterRequests returns a hook for fakeClusterOptions.afterRequest, and a function that runs the program. The program is killed once the hook
// has seen n requests whose method and path contain text.
func killAfterRequests(t *testing.T, n int, text string) (after func(*http.Request, int), run func(dir string, args ...string)) {
	ctx, kill := context.WithCancel(t.Context())
	t.Cleanup(kill)
	killed := make(chan struct{})
	var seen atomic.Int64
	after = func(r *http.Request, _ int) {
		if strings.Contains(r.Method+" "+r.URL.Path, text) && seen.Add(1) >= int64(n) {
			kill()
			<-killed
		}
	}
	return after, func(dir string, args ...string) {
		defer close(killed)
		cmd := exec.CommandContext(ctx, os.Args[0], args...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), runAsProgramEnvVar+"=1", "TMPDIR="+privateTempDir(t))
		if out, _ := cmd.CombinedOutput(); ctx.Err() == nil {
			t.Fatalf("the run ended before request %d with %q\n%s", n, text, out)
		}
	}
}

func TestCleanupUndoesAKilledRun(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 1))
	for _, c := range []struct {
		focus, request string
		among          int
	}{
		{"alloc-example-20-*", "POST /apis/networking.k8s.io/v1/ipaddresses", 500},
		{"alloc-dns-address-not-reserved", "DELETE /api/v1/namespaces/kube-system/services", 1},
		{"alloc-service-cidr-*", "POST " + check.ServiceCIDRs, 1},
		{"alloc-ip-address-*", "POST /apis/networking.k8s.io", 2},
		{"alloc-*", "", 1000}, {"alloc-*", "", 1000}, {"api-*", "", 1000},
	} {
		after, run := killAfterRequests(t, 1+random.IntN(c.among), c.request)
		s, dir := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/20", afterRequest: after}), t.TempDir()
		before := s.snapshotObjects(t)
		run(dir, s.arguments(fmt.Sprintf("run --disposable --parallel 1 --seed %d --focus %s", 1+random.IntN(1000), c.focus))...)
		if slices.Equal(before, s.snapshotObjects(t)) && c.request != "" {
			t.Errorf("%+v: the killed run left nothing to clean up", c)
		}
		expectExit(t, dir, 0, "cleanup --kubeconfig "+s.kubeconfig)
		if now := s.snapshotObjects(t); !slices.Equal(before, now) {
			t.Errorf("%+v: the cluster had\n%v\nand now has\n%v", c, before, now)
		}
	}
}

// On a cluster in use, the suite holds back Services that a cloud provider would act on, and tolerates defaults that admission control adds.
// These two safeguards must not hide bugs in how the API server handles loadBalancerClass.
func TestBugsInLoadBalancerClassFailInAClusterInUse(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	for name, id := range map[string]spec.ID{
		"balancer-class-unchecked": spec.APILoadBalancerClassSyntax, "balancer-class-defaulted": spec.APILoadBalancerClassMeaning,
		"balancer-class-dropped": spec.APILoadBalancerClassMeaning,
	} {
		faults, err := fault.Parse(name)
		if err != nil {
			t.Fatal(err)
		}
		s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/24", faults: faults})
		stdout, stderr, code := runConformance(t, t.TempDir(), s.arguments("run --parallel 1 --skip *generated* --focus "+string(id)+":*")...)
		if code != 1 || !strings.Contains(stdout, "FAILED  "+string(id)) {
			t.Errorf("%s: exit code %d\n%s%s", name, code, stdout, stderr)
		}
	}
}
