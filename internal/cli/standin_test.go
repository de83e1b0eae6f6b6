package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/agent"
	"github.com/service-conformance/conformance/internal/tier/agent/delivery"
	"github.com/service-conformance/conformance/internal/tier/cluster"
	"github.com/service-conformance/conformance/internal/tier/reference/apiserver"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// fakeCluster is a fake cluster served over HTTP, for testing what a run sends. It has the reference API server, three
// nodes, and DNS and kube-proxy as kubeadm sets them up. Its kubelet starts pods at once, and its agents report success
// for every command.
type fakeCluster struct {
	kubeconfig string
	admin      apiclient.Interface // a client whose requests bypass the hooks in fakeClusterOptions

	fakeClusterOptions
	server    *apiserver.Server
	kubeletMu sync.Mutex
	dnsBackup atomic.Pointer[corev1.ConfigMap] // the run's backup of the DNS Service; kept here because the reference API server lacks ConfigMaps
}

var universalDecoder = sync.OnceValue(func() runtime.Decoder { return serializer.NewCodecFactory(apiclient.Scheme()).UniversalDeserializer() })

// fakeClusterNodes are the same node names that the reference implementation's data plane uses.
var fakeClusterNodes = []string{"node-1", "node-2", "node-3"}

type fakeClusterOptions struct {
	version   string // Kubernetes version; empty for the default
	cidrs     string // comma-separated Service CIDRs
	proxyMode string
	nodePorts spec.PortRange
	faults    fault.Set
	// clusterCIDRSetting, if set, is the YAML that replaces the clusterCIDR line in the configuration of kube-proxy.
	clusterCIDRSetting string
	// noStreamingLists disables streaming lists, so clients must list and then watch.
	noStreamingLists bool
	// Optional hooks. beforeRequest may stall a request, shouldTimeOut makes the server respond with 504, and afterRequest gets the status code.
	beforeRequest func(*http.Request)
	shouldTimeOut func(*http.Request) bool
	afterRequest  func(*http.Request, int)
	// intercept returns true if it has written a response in place of the cluster. onPodStart may change the status of a pod that has just started.
	intercept  func(http.ResponseWriter, *http.Request) bool
	onPodStart func(*corev1.Pod)
	// isPortBlocked reports whether a firewall blocks a port between the nodes.
	isPortBlocked func(port uint16) bool
}

func startFakeCluster(t *testing.T, o fakeClusterOptions) *fakeCluster {
	t.Helper()
	ranges, err := spec.ParseUsableServiceCIDRs(o.cidrs)
	if err != nil {
		t.Fatal(err)
	}
	server, err := apiserver.New(apiserver.Options{ServiceCIDRs: ranges, NodePorts: o.nodePorts, Faults: o.faults, Version: o.version, Controllers: true})
	if err == nil {
		err = server.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	s := &fakeCluster{fakeClusterOptions: o, server: server, kubeconfig: filepath.Join(t.TempDir(), "kubeconfig")}
	if s.admin, err = apiclient.New(&rest.Config{Host: server.URL(), Transport: server, QPS: -1}); err != nil {
		t.Fatal(err)
	}
	for i, name := range fakeClusterNodes {
		if err := server.StoreNode(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: corev1.NodeStatus{
			Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}},
			Addresses:  []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: fmt.Sprintf("127.0.0.%d", i+2)}},
		}}); err != nil {
			t.Fatal(err)
		}
	}
	dns := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "kube-dns"}, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 53}}}}
	if _, err := s.admin.CoreV1().Services(metav1.NamespaceSystem).Create(t.Context(), dns, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	front := httptest.NewServer(s)
	t.Cleanup(front.Close)
	writeKubeconfig(t, s.kubeconfig, front.URL)
	return s
}

func writeKubeconfig(t *testing.T, path, url string) {
	t.Helper()
	text := fmt.Sprintf(`{"apiVersion":"v1","kind":"Config","clusters":[{"name":"c","cluster":{"server":%q}}],`+
		`"contexts":[{"name":"c","context":{"cluster":"c"}}],"current-context":"c"}`, url)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// clusterOptions returns options that connect to the fake cluster with every capability of the cluster tier.
func (s *fakeCluster) clusterOptions() cluster.Options {
	return cluster.Options{
		Kubeconfig: s.kubeconfig, AgentImage: "agent", ServiceCIDRs: s.server.ServiceCIDRs(), AllowDisruptive: true,
		Outside: &cluster.Outside{URL: "http://127.0.0.1:1", Token: "none", Gateways: fakeClusterNodes},
	}
}

func (s *fakeCluster) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if s.beforeRequest != nil {
		s.beforeRequest(r)
	}
	if s.shouldTimeOut != nil && s.shouldTimeOut(r) {
		http.Error(w, "too much to do", http.StatusGatewayTimeout)
		return
	}
	if s.intercept != nil && s.intercept(w, r) {
		return
	}
	seen := &statusRecorder{ResponseWriter: w, code: http.StatusOK}
	if err := s.serve(seen, r); err != nil {
		http.Error(seen, err.Error(), http.StatusInternalServerError)
	}
	if s.afterRequest != nil {
		s.afterRequest(r, seen.code)
	}
}

func (s *fakeCluster) serve(w http.ResponseWriter, r *http.Request) error {
	parts := strings.Split(strings.Trim(r.URL.Path, "/"), "/") // api v1 namespaces NAMESPACE RESOURCE NAME SUBRESOURCE …
	if len(parts) < 5 || parts[2] != "namespaces" {
		s.server.ServeHTTP(w, r)
		return nil
	}
	namespace, resource := parts[3], parts[4]
	switch {
	case s.noStreamingLists && r.URL.Query().Has("sendInitialEvents"):
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusUnprocessableEntity)
		refusal := apierrors.NewInvalid(schema.GroupKind{Kind: "ListOptions"}, "", nil)
		return json.NewEncoder(w).Encode(refusal.Status())
	case resource == "configmaps" && !strings.Contains(r.URL.Path, "kube-proxy"):
		return s.serveDNSBackup(w, r)
	case resource == "configmaps":
		w.Header().Set("Content-Type", "application/json")
		return json.NewEncoder(w).Encode(corev1.ConfigMap{
			TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"}, ObjectMeta: metav1.ObjectMeta{Name: parts[5], Namespace: namespace},
			Data: map[string]string{"config.conf": cmp.Or(s.clusterCIDRSetting, "clusterCIDR: 10.244.0.0/16,fd00:10:244::/56") + "\nmode: " + s.proxyMode},
		})
	case resource == "pods" && namespace == metav1.NamespaceSystem && r.Method == http.MethodGet:
		list := corev1.PodList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "PodList"}}
		for _, node := range fakeClusterNodes {
			list.Items = append(list.Items, corev1.Pod{
				ObjectMeta: metav1.ObjectMeta{Name: "kube-proxy-" + node, Namespace: namespace}, Spec: corev1.PodSpec{NodeName: node},
				Status: corev1.PodStatus{Phase: corev1.PodRunning, Conditions: readyConditions(true)},
			})
		}
		w.Header().Set("Content-Type", "application/json")
		return json.NewEncoder(w).Encode(list)
	case resource == "pods" && len(parts) > 6 && parts[6] == "proxy":
		return s.serveAgentRequest(w, r, namespace, strings.Split(parts[5], ":")[1], "/"+strings.Join(parts[7:], "/"))
	case resource == "pods" && r.Method == http.MethodPost && len(parts) == 5:
		return s.createAndStartPod(w, r, namespace)
	case resource == "pods" && r.Method == http.MethodPatch && len(parts) == 7 && parts[6] == "status":
		s.server.ServeHTTP(w, r)
		return s.applyReadinessGates(r.Context(), namespace, parts[5])
	}
	s.server.ServeHTTP(w, r)
	return nil
}

// createAndStartPod creates a Pod and acts as its kubelet. It responds once the pod is running.
func (s *fakeCluster) createAndStartPod(w http.ResponseWriter, r *http.Request, namespace string) error {
	s.kubeletMu.Lock()
	defer s.kubeletMu.Unlock()
	answer := httptest.NewRecorder()
	s.server.ServeHTTP(answer, r)
	pending, err := s.admin.CoreV1().Pods(namespace).List(r.Context(), metav1.ListOptions{FieldSelector: "status.phase=Pending"})
	if err != nil {
		return err
	}
	for _, p := range pending.Items {
		var config agent.Config
		for _, v := range p.Spec.Containers[0].Env {
			if v.Name == agent.ConfigVariable {
				if err := json.Unmarshal([]byte(v.Value), &config); err != nil {
					return err
				}
			}
		}
		p.Status.Phase, p.Status.PodIP, p.Status.PodIPs = corev1.PodRunning, "10.244.0.2", []corev1.PodIP{{IP: "10.244.0.2"}}
		p.Status.Conditions = readyConditions(!config.Unready && len(p.Spec.ReadinessGates) == 0)
		if s.onPodStart != nil {
			s.onPodStart(&p)
		}
		if _, err := s.admin.CoreV1().Pods(namespace).UpdateStatus(r.Context(), &p, metav1.UpdateOptions{}); err != nil {
			return err
		}
	}
	maps.Copy(w.Header(), answer.Header())
	w.WriteHeader(answer.Code)
	_, err = w.Write(answer.Body.Bytes())
	return err
}

func readyConditions(ready bool) []corev1.PodCondition {
	status := corev1.ConditionFalse
	if ready {
		status = corev1.ConditionTrue
	}
	return []corev1.PodCondition{{Type: corev1.PodReady, Status: status}}
}

func (s *fakeCluster) serveAgentRequest(w http.ResponseWriter, r *http.Request, namespace, name, path string) error {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	body = bytes.TrimSpace(body)
	switch strings.TrimPrefix(path, agent.PathAgain) {
	case delivery.UploadPath:
		_, err = io.WriteString(w, delivery.Stored)
		return err
	case agent.PathProbe:
		var probes []candidate.Probe
		if err := json.Unmarshal(body, &probes); err != nil {
			return err
		}
		outcomes := make([][]candidate.Outcome, len(probes))
		for i, p := range probes {
			outcomes[i] = make([]candidate.Outcome, max(1, p.Count))
			if strings.Contains(name, "path-") && (s.isPortBlocked == nil || !s.isPortBlocked(p.To.Port())) {
				outcomes[i][0].Result = candidate.Answered
			}
		}
		return json.NewEncoder(w).Encode(outcomes)
	case agent.PathResolve:
		var asked struct{ Questions []candidate.Question }
		if err := json.Unmarshal(body, &asked); err != nil {
			return err
		}
		return json.NewEncoder(w).Encode(make([]candidate.Resolution, len(asked.Questions)))
	case agent.PathReady:
		var state struct{ Ready bool }
		if err := json.Unmarshal(body, &state); err != nil {
			return err
		}
		return s.setReady(r.Context(), namespace, name, state.Ready)
	}
	_, err = io.WriteString(w, "null")
	return err
}

// setReady updates a pod as the kubelet does when the result of its readiness probe changes.
func (s *fakeCluster) setReady(ctx context.Context, namespace, name string, ready bool) error {
	p, err := s.admin.CoreV1().Pods(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	p.Status.Conditions = readyConditions(ready)
	_, err = s.admin.CoreV1().Pods(namespace).UpdateStatus(ctx, p, metav1.UpdateOptions{})
	return err
}

// applyReadinessGates updates a pod as the kubelet does when one of its readiness gates changes.
func (s *fakeCluster) applyReadinessGates(ctx context.Context, namespace, name string) error {
	p, err := s.admin.CoreV1().Pods(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	ready := true
	var conditions []corev1.PodCondition
	for _, gate := range p.Spec.ReadinessGates {
		i := slices.IndexFunc(p.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == gate.ConditionType })
		ready = ready && i >= 0 && p.Status.Conditions[i].Status == corev1.ConditionTrue
		if i >= 0 {
			conditions = append(conditions, p.Status.Conditions[i])
		}
	}
	conditions = append(conditions, readyConditions(ready)...)
	p.Status.Conditions = conditions
	_, err = s.admin.CoreV1().Pods(namespace).UpdateStatus(ctx, p, metav1.UpdateOptions{})
	return err
}

type statusRecorder struct {
	http.ResponseWriter
	code int
}

func (w *statusRecorder) WriteHeader(code int) {
	w.code = code
	w.ResponseWriter.WriteHeader(code)
}

func (w *statusRecorder) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (s *fakeCluster) serveDNSBackup(w http.ResponseWriter, r *http.Request) error {
	stored := s.dnsBackup.Load()
	switch r.Method {
	case http.MethodPost:
		stored = &corev1.ConfigMap{}
		body, _ := io.ReadAll(r.Body)
		if _, _, err := universalDecoder().Decode(body, nil, stored); err != nil {
			return err
		}
		stored.CreationTimestamp = metav1.Now()
		s.dnsBackup.Store(stored)
	case http.MethodDelete:
		s.dnsBackup.Store(nil)
	}
	if stored == nil {
		http.NotFound(w, r)
	} else {
		respondJSON(w, http.StatusOK, stored)
	}
	return nil
}

// arguments splits command into arguments, and adds the flags that point it at this cluster and turn test pods off.
func (s *fakeCluster) arguments(command string) []string {
	return append(strings.Fields(command), "--tier", "cluster", "--kubeconfig", s.kubeconfig, "--base-image", "none")
}

func isFromAPICheck(r *http.Request) bool {
	return strings.Contains(r.UserAgent(), "(api-") || strings.Contains(r.UserAgent(), "(alloc-")
}
