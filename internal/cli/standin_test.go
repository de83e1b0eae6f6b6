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
	"github.com/service-conformance/conformance/framework/cluster"
	"github.com/service-conformance/conformance/framework/reference/apiserver"
	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/agent"
	"github.com/service-conformance/conformance/internal/tier/agent/delivery"
)

// standIn is a fake cluster served over HTTP, for testing what a run sends. It has the reference API server, three
// nodes, and DNS and kube-proxy as kubeadm sets them up. Its kubelet starts pods at once, and its agents report success
// for every command.
type standIn struct {
	kubeconfig string
	admin      apiclient.Interface // its requests bypass the hooks

	standInOptions
	server  *apiserver.Server
	kubelet sync.Mutex
	backup  atomic.Pointer[corev1.ConfigMap] // of the DNS Service; the reference stores no ConfigMaps
}

var anyFormat = sync.OnceValue(func() runtime.Decoder { return serializer.NewCodecFactory(apiclient.Scheme()).UniversalDeserializer() })

// standInNodes match the nodes of the reference's data plane.
var standInNodes = []string{"node-1", "node-2", "node-3"}

// standInOptions configure a standIn.
type standInOptions struct {
	version   string // Kubernetes version; empty for the default
	cidrs     string // comma-separated Service CIDRs
	mode      string // kube-proxy mode
	nodePorts spec.PortRange
	faults    fault.Set
	// proxySettings, if set, replace the clusterCIDR in the configuration of kube-proxy.
	proxySettings string
	// streamless disables streaming lists, so clients must list and then watch.
	streamless bool
	// Optional hooks: before sees each request and may stall it, givesUp makes the server answer 504, and after sees the response code.
	before  func(*http.Request)
	givesUp func(*http.Request) bool
	after   func(*http.Request, int)
	// answers may answer a request in place of the cluster, and starts may change the status of a pod that has started.
	answers func(http.ResponseWriter, *http.Request) bool
	starts  func(*corev1.Pod)
	// closed reports whether a firewall blocks a port between the nodes.
	closed func(port uint16) bool
}

func startStandIn(t *testing.T, o standInOptions) *standIn {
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
	s := &standIn{standInOptions: o, server: server, kubeconfig: filepath.Join(t.TempDir(), "kubeconfig")}
	if s.admin, err = apiclient.New(&rest.Config{Host: server.URL(), Transport: server, QPS: -1}); err != nil {
		t.Fatal(err)
	}
	for i, name := range standInNodes {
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

// tier returns options that open the stand-in with every capability of the cluster tier.
func (s *standIn) tier() cluster.Options {
	return cluster.Options{
		Kubeconfig: s.kubeconfig, AgentImage: "agent", ServiceCIDRs: s.server.ServiceCIDRs(), AllowDisruptive: true,
		Outside: &cluster.Outside{URL: "http://127.0.0.1:1", Token: "none", Gateways: standInNodes},
	}
}

func (s *standIn) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if s.before != nil {
		s.before(r)
	}
	if s.givesUp != nil && s.givesUp(r) {
		http.Error(w, "too much to do", http.StatusGatewayTimeout)
		return
	}
	if s.answers != nil && s.answers(w, r) {
		return
	}
	seen := &codeWriter{ResponseWriter: w, code: http.StatusOK}
	if err := s.serve(seen, r); err != nil {
		http.Error(seen, err.Error(), http.StatusInternalServerError)
	}
	if s.after != nil {
		s.after(r, seen.code)
	}
}

func (s *standIn) serve(w http.ResponseWriter, r *http.Request) error {
	parts := strings.Split(strings.Trim(r.URL.Path, "/"), "/") // api v1 namespaces NAMESPACE RESOURCE NAME SUBRESOURCE …
	if len(parts) < 5 || parts[2] != "namespaces" {
		s.server.ServeHTTP(w, r)
		return nil
	}
	namespace, resource := parts[3], parts[4]
	switch {
	case s.streamless && r.URL.Query().Has("sendInitialEvents"):
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusUnprocessableEntity)
		refusal := apierrors.NewInvalid(schema.GroupKind{Kind: "ListOptions"}, "", nil)
		return json.NewEncoder(w).Encode(refusal.Status())
	case resource == "configmaps" && !strings.Contains(r.URL.Path, "kube-proxy"):
		return s.serveBackup(w, r)
	case resource == "configmaps":
		w.Header().Set("Content-Type", "application/json")
		return json.NewEncoder(w).Encode(corev1.ConfigMap{
			TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"}, ObjectMeta: metav1.ObjectMeta{Name: parts[5], Namespace: namespace},
			Data: map[string]string{"config.conf": cmp.Or(s.proxySettings, "clusterCIDR: 10.244.0.0/16,fd00:10:244::/56") + "\nmode: " + s.mode},
		})
	case resource == "pods" && namespace == metav1.NamespaceSystem && r.Method == http.MethodGet:
		list := corev1.PodList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "PodList"}}
		for _, node := range standInNodes {
			list.Items = append(list.Items, corev1.Pod{
				ObjectMeta: metav1.ObjectMeta{Name: "kube-proxy-" + node, Namespace: namespace}, Spec: corev1.PodSpec{NodeName: node},
				Status: corev1.PodStatus{Phase: corev1.PodRunning, Conditions: readiness(true)},
			})
		}
		w.Header().Set("Content-Type", "application/json")
		return json.NewEncoder(w).Encode(list)
	case resource == "pods" && len(parts) > 6 && parts[6] == "proxy":
		return s.command(w, r, namespace, strings.Split(parts[5], ":")[1], "/"+strings.Join(parts[7:], "/"))
	case resource == "pods" && r.Method == http.MethodPost && len(parts) == 5:
		return s.start(w, r, namespace)
	case resource == "pods" && r.Method == http.MethodPatch && len(parts) == 7 && parts[6] == "status":
		s.server.ServeHTTP(w, r)
		return s.followGates(r.Context(), namespace, parts[5])
	}
	s.server.ServeHTTP(w, r)
	return nil
}

// start creates a Pod and acts as its kubelet. It responds once the pod is running.
func (s *standIn) start(w http.ResponseWriter, r *http.Request, namespace string) error {
	s.kubelet.Lock()
	defer s.kubelet.Unlock()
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
		p.Status.Conditions = readiness(!config.Unready && len(p.Spec.ReadinessGates) == 0)
		if s.starts != nil {
			s.starts(&p)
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

func readiness(ready bool) []corev1.PodCondition {
	status := corev1.ConditionFalse
	if ready {
		status = corev1.ConditionTrue
	}
	return []corev1.PodCondition{{Type: corev1.PodReady, Status: status}}
}

// command responds to a request in place of a pod's agent.
func (s *standIn) command(w http.ResponseWriter, r *http.Request, namespace, name, path string) error {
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
			if strings.Contains(name, "path-") && (s.closed == nil || !s.closed(p.To.Port())) {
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
func (s *standIn) setReady(ctx context.Context, namespace, name string, ready bool) error {
	p, err := s.admin.CoreV1().Pods(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return err
	}
	p.Status.Conditions = readiness(ready)
	_, err = s.admin.CoreV1().Pods(namespace).UpdateStatus(ctx, p, metav1.UpdateOptions{})
	return err
}

// followGates updates a pod as the kubelet does when one of its readiness gates changes.
func (s *standIn) followGates(ctx context.Context, namespace, name string) error {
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
	conditions = append(conditions, readiness(ready)...)
	p.Status.Conditions = conditions
	_, err = s.admin.CoreV1().Pods(namespace).UpdateStatus(ctx, p, metav1.UpdateOptions{})
	return err
}

// codeWriter records the status code of a response.
type codeWriter struct {
	http.ResponseWriter
	code int
}

func (w *codeWriter) WriteHeader(code int) {
	w.code = code
	w.ResponseWriter.WriteHeader(code)
}

func (w *codeWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (s *standIn) serveBackup(w http.ResponseWriter, r *http.Request) error {
	stored := s.backup.Load()
	switch r.Method {
	case http.MethodPost:
		stored = &corev1.ConfigMap{}
		body, _ := io.ReadAll(r.Body)
		if _, _, err := anyFormat().Decode(body, nil, stored); err != nil {
			return err
		}
		stored.CreationTimestamp = metav1.Now()
		s.backup.Store(stored)
	case http.MethodDelete:
		s.backup.Store(nil)
	}
	if stored == nil {
		http.NotFound(w, r)
	} else {
		respond(w, http.StatusOK, stored)
	}
	return nil
}

// arguments returns the arguments that run a command against this cluster, without test pods.
func (s *standIn) arguments(command string) []string {
	return append(strings.Fields(command), "--tier", "cluster", "--kubeconfig", s.kubeconfig, "--base-image", "none")
}

// fromCheck reports whether a request comes from an API check, and not from the run itself.
func fromCheck(r *http.Request) bool {
	return strings.Contains(r.UserAgent(), "(api-") || strings.Contains(r.UserAgent(), "(alloc-")
}
