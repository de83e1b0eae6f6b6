package cli

import (
	"encoding/json"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/tier/agent"
	"github.com/service-conformance/conformance/internal/tier/cluster"
)

// One pod is reused by a series of checks. Each check must find the pod in the state that it requested, whatever the previous check did.
func TestAReusedPodKeepsNothingOfEarlierChecks(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var listening []candidate.PodPort
	var labeledWhileReady bool
	var s *fakeCluster
	s = startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", intercept: func(w http.ResponseWriter, r *http.Request) bool {
		mu.Lock()
		defer mu.Unlock()
		pods, _ := s.admin.CoreV1().Pods("").List(r.Context(), metav1.ListOptions{LabelSelector: "unready"})
		labeledWhileReady = labeledWhileReady || slices.ContainsFunc(pods.Items, podIsReady)
		var ports []candidate.PodPort
		if "/"+path.Base(r.URL.Path) != agent.PathListen || json.NewDecoder(r.Body).Decode(&ports) != nil {
			return false
		}
		listening = ports
		return respondJSON(w, http.StatusOK, struct{}{})
	}})
	ctx := t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	c, err := cluster.Open(ctx, s.clusterOptions())
	must(err)
	defer func() { must(c.Close(ctx)) }()
	var first candidate.PodName
	for i, want := range []candidate.Pod{
		{Labels: map[string]string{"unready": "new"}, Unready: true, Ports: candidate.ReusablePorts()[:2]},
		{Labels: map[string]string{"app": "other-port"}, Ports: []candidate.PodPort{{Protocol: corev1.ProtocolUDP, Number: 9090}}},
		{Labels: map[string]string{"unready": "reused"}, Unready: true, Ports: candidate.ReusablePorts()},
		{Ports: candidate.ReusablePorts()[:2]},
		{Ports: []candidate.PodPort{{Name: "web", Protocol: corev1.ProtocolTCP, Number: 8080}}},
	} {
		lease, err := c.DataPlane(ctx, candidate.DataPlaneRequest{LendNamespace: true})
		must(err)
		want.Namespace, want.Name, want.AnyName, want.Node = lease.(contract.NamespaceLender).LentNamespace(), "new", true, fakeClusterNodes[0]
		got, err := lease.StartPod(ctx, want)
		must(err)
		if i == 0 {
			first = got.PodName
		}
		object, err := s.admin.CoreV1().Pods(got.Namespace).Get(ctx, got.Name, metav1.GetOptions{})
		must(err)
		if podIsReady(*object) == want.Unready || object.Labels["app"] != want.Labels["app"] || object.Labels["unready"] != want.Labels["unready"] {
			t.Errorf("check %d: the pod has the labels %v and the conditions %v", i, object.Labels, object.Status.Conditions)
		}
		mu.Lock()
		if reused := got.PodName == first; reused != (i < 4) || reused && !slices.Equal(listening, want.Ports) || labeledWhileReady {
			t.Errorf("check %d: pod %s listens on %v; an unready pod was selected while ready: %t", i, got.PodName, listening, labeledWhileReady)
		}
		mu.Unlock()
		lease.Release()
	}
}

func TestTheEndOfACheckClosesItsConnectionsOnlyWhereItHasSentFrom(t *testing.T) {
	t.Parallel()
	var r requestRecorder
	c, err := cluster.Open(t.Context(), startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", afterRequest: r.add}).clusterOptions())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(t.Context())
	for i, sender := range fakeClusterNodes[:2] {
		lease, err := c.DataPlane(t.Context(), candidate.DataPlaneRequest{})
		if err != nil {
			t.Fatal(err)
		}
		client, err := lease.StartPod(t.Context(), candidate.Pod{Node: fakeClusterNodes[2], ClientOnly: true})
		probes := []candidate.Probe{{From: candidate.Client{Node: sender}}, {From: candidate.Client{Pod: client.PodName}}}
		if err == nil {
			_, err = lease.Send(t.Context(), probes[:2-i])
		}
		lease.Release()
		if err != nil {
			t.Fatal(err)
		}
	}
	var ended []string
	r.mu.Lock()
	for _, request := range r.requests {
		// Skip requests for the lease "none", which end nothing and only test that the agent is reachable.
		if strings.Contains(request.URI, agent.PathEnd+"?") && !strings.Contains(request.URI, "lease=none") {
			ended = append(ended, strings.Split(request.URI, ":")[1])
		}
	}
	r.mu.Unlock()
	slices.Sort(ended)
	if !slices.Equal(ended, []string{"host-node-1", "host-node-2", "node-3-client-1"}) {
		t.Errorf("the leases were ended in %v", ended)
	}
}

func TestConcurrentChecksShareClientsThatStillAnswer(t *testing.T) {
	t.Parallel()
	var dead atomic.Bool
	var started atomic.Int32
	c, err := cluster.Open(t.Context(), startFakeCluster(t, fakeClusterOptions{
		cidrs:         "10.96.0.0/16",
		shouldTimeOut: func(r *http.Request) bool { return dead.Load() && strings.Contains(r.URL.Path, "client-1:") },
		onPodStart:    func(*corev1.Pod) { started.Add(1); dead.Store(false) },
	}).clusterOptions())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(t.Context())
	var leases [3]candidate.DataPlane
	for i := range leases {
		if leases[i], err = c.DataPlane(t.Context(), candidate.DataPlaneRequest{}); err != nil {
			t.Fatal(err)
		}
		defer leases[i].Release()
	}
	started.Store(0)
	for i, step := range []struct {
		lease, node int
		dies        bool
		want        string
		started     int32
	}{
		{0, 0, false, "node-1-client-1", 1},
		{1, 0, false, "node-1-client-1", 1},
		{1, 0, false, "node-1-client-2", 2},
		{1, 1, false, "node-2-client-1", 3},
		{0, 0, false, "node-1-client-2", 3},
		{2, 0, true, "node-1-client-1", 4},
	} {
		dead.Store(step.dies)
		pod, err := leases[step.lease].LendPod(t.Context(), fakeClusterNodes[step.node], nil)
		if err != nil || pod.Name != step.want || started.Load() != step.started {
			t.Errorf("step %d: got %s after %d pod starts, %v; want %s after %d", i, pod.Name, started.Load(), err, step.want, step.started)
		}
		if leases[step.lease].Remove(t.Context(), pod.PodName) == nil {
			t.Errorf("step %d: the check could remove a shared pod", i)
		}
	}
}

func TestOneFailedRequestDoesNotDeleteASharedClient(t *testing.T) {
	t.Parallel()
	var failNext atomic.Bool
	var started atomic.Int32
	c, err := cluster.Open(t.Context(), startFakeCluster(t, fakeClusterOptions{
		cidrs:      "10.96.0.0/16",
		onPodStart: func(*corev1.Pod) { started.Add(1) },
		intercept: func(w http.ResponseWriter, r *http.Request) bool {
			// An error from the agent stands in for a timeout: the client repeats the request after neither.
			return strings.Contains(r.URL.Path, "client-1:") && failNext.Swap(false) && respondJSON(w, http.StatusBadRequest, map[string]string{"error": "busy"})
		},
	}).clusterOptions())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(t.Context())
	for i := range 2 {
		lease, err := c.DataPlane(t.Context(), candidate.DataPlaneRequest{})
		if err != nil {
			t.Fatal(err)
		}
		defer lease.Release()
		started.Store(0)
		failNext.Store(i == 1)
		if _, err := lease.LendPod(t.Context(), fakeClusterNodes[0], nil); err != nil || int(started.Load()) != 1-i || failNext.Load() {
			t.Errorf("check %d started %d pods: %v", i, started.Load(), err)
		}
	}
}

func TestADNSCheckReusesANamespaceOnlyIfNothingCachesNames(t *testing.T) {
	t.Parallel()
	o := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16"}).clusterOptions()
	for _, o.UncachedDNS = range []bool{false, true} {
		c, err := cluster.Open(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		lease, err := c.DataPlane(t.Context(), candidate.DataPlaneRequest{LendIfDNSUncached: true})
		if err != nil {
			t.Fatal(err)
		}
		if lent := lease.(contract.NamespaceLender).LentNamespace(); (lent != "") != o.UncachedDNS {
			t.Errorf("uncached: %t, but the namespace is %q", o.UncachedDNS, lent)
		}
		lease.Release()
		if err := c.Close(t.Context()); err != nil {
			t.Error(err)
		}
	}
}

func podIsReady(p corev1.Pod) bool {
	return slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue })
}

func TestTheNamespaceOfAFailedCheckIsNotLentAgain(t *testing.T) {
	t.Parallel()
	c, err := cluster.Open(t.Context(), startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16"}).clusterOptions())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(t.Context())
	var lent []string
	for _, failed := range []bool{false, true, false} {
		lease, err := c.DataPlane(t.Context(), candidate.DataPlaneRequest{LendNamespace: true})
		if err != nil {
			t.Fatal(err)
		}
		lent = append(lent, lease.(contract.NamespaceLender).LentNamespace())
		evidence, err := lease.(contract.Disturbable).Disturbance(t.Context(), contract.Use{Failed: failed})
		lease.Release()
		if evidence != "" || err != nil {
			t.Fatal(evidence, err)
		}
	}
	if lent[0] != lent[1] || lent[1] == lent[2] {
		t.Errorf("the second check failed, and the three got the namespaces %v", lent)
	}
}
