package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/run/preflight"
	"github.com/service-conformance/conformance/internal/tier/agent/delivery"
	"github.com/service-conformance/conformance/internal/tier/cluster"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

func respondJSON(w http.ResponseWriter, code int, object any) bool {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	json.NewEncoder(w).Encode(object)
	return true
}

// admissionHandler returns a handler that passes each created or replaced object to policy, which returns a reason to reject it, or "".
func admissionHandler(policy func(metav1.Object) string) func(http.ResponseWriter, *http.Request) bool {
	return func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPost && r.Method != http.MethodPut {
			return false
		}
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		decoded, _, _ := universalDecoder().Decode(body, nil, nil)
		object, ok := decoded.(metav1.Object)
		if !ok || strings.Contains(r.URL.Path, "/namespaces/default/") || strings.Contains(r.URL.Path, "authorization") {
			return false
		}
		reason := policy(object)
		if reason == "" {
			return false
		}
		status := apierrors.NewForbidden(schema.GroupResource{Resource: path.Base(r.URL.Path)}, object.GetName(), errors.New(reason)).Status()
		status.APIVersion, status.Kind = "v1", "Status"
		return respondJSON(w, http.StatusForbidden, status)
	}
}

// runPreflight opens s with flags and runs the preflight checks, as doctor does but with a fake agent binary. It returns the findings as text.
func runPreflight(t *testing.T, s *fakeCluster, flags ...string) (*cluster.Cluster, string) {
	t.Helper()
	f := parsedFlags(t, append(flags, "--tier=cluster")...)
	if err := f.cluster.policy.parse(); err != nil {
		t.Fatal(err)
	}
	o, p := cluster.Options{Kubeconfig: s.kubeconfig, AgentImage: f.agentImage}, &pipeline.Plan{}
	p.Traffic = true
	f.cluster.policy.apply(&o, p)
	o.Pods.AgentBinary = func(_ context.Context, architecture string) ([]byte, error) { return []byte(architecture), nil }
	c, err := cluster.Open(t.Context(), o)
	if err != nil {
		return nil, err.Error()
	}
	t.Cleanup(func() {
		pipeline.Close(c)
		if left, err := s.admin.CoreV1().Namespaces().List(context.Background(), metav1.ListOptions{LabelSelector: testobjects.RunLabel}); err != nil || len(left.Items) > 0 {
			t.Errorf("namespaces are left: %v, %v", left, err)
		}
	})
	var text strings.Builder
	for _, finding := range preflight.Cluster(t.Context(), c, true) {
		if finding.Name != "RBAC" && finding.Name != "external client" { // the fake cluster has neither RBAC nor an external client
			fmt.Fprintln(&text, finding.Severity, finding)
		}
	}
	return c, text.String()
}

func sendsTraffic(c *cluster.Cluster) bool {
	what := c.Describe()
	return what.Has(spec.DataPlane)
}

func allFindingsOK(findings string) bool {
	return strings.Contains(findings, "ok host network") && !strings.Contains(findings, "warning") && !strings.Contains(findings, "problem")
}

func podPolicy(policy func(*corev1.Pod) string) func(metav1.Object) string {
	return func(o metav1.Object) string {
		if pod, ok := o.(*corev1.Pod); ok {
			return policy(pod)
		}
		return ""
	}
}

func rejectUnless(admitted bool, reason string) string {
	if admitted {
		return ""
	}
	return reason
}

func rejectWithoutTeamLabel[T metav1.Object](o metav1.Object) string {
	_, concerned := o.(T)
	return rejectUnless(!concerned || o.GetLabels()["team"] != "", "the label team is required")
}

func TestDoctorNamesTheFlagThatFixesARefusal(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		policy         func(metav1.Object) string
		finding, fixed string
	}{
		"namespace label": {rejectWithoutTeamLabel[*corev1.Namespace], "problem admission", "--namespace-label=team=net"},
		"Service label":   {rejectWithoutTeamLabel[*corev1.Service], "problem admission", "--object-label=team=net"},
		"Endpoints label": {rejectWithoutTeamLabel[*corev1.Endpoints], "warning admission", "--object-label=team=net"},
		"Pod label":       {rejectWithoutTeamLabel[*corev1.Pod], "warning test pods", "--object-label=team=net"},
		"namespace annotation": {func(o metav1.Object) string {
			_, namespace := o.(*corev1.Namespace)
			return rejectUnless(!namespace || o.GetAnnotations()["owner"] == "a, b", "the annotation owner is required")
		}, "problem admission", "--namespace-annotation=owner=a, b"},
		"a required Pod Security level": {func(o metav1.Object) string {
			_, namespace := o.(*corev1.Namespace)
			return rejectUnless(!namespace || o.GetLabels()[testobjects.PodSecurityLabel] == "baseline", testobjects.PodSecurityLabel+" must be baseline")
		}, "problem admission", "--namespace-label=" + testobjects.PodSecurityLabel + "=baseline"},
		"LimitRange": {podPolicy(func(p *corev1.Pod) string {
			return rejectUnless(p.Spec.Containers[0].Resources.Limits.Memory().Value() <= 128<<20, "maximum memory usage per Container is 128Mi")
		}), "warning test pods", "--pod-resources=limits.memory=128Mi"},
		"allowed registries": {podPolicy(func(p *corev1.Pod) string {
			return rejectUnless(strings.HasPrefix(p.Spec.Containers[0].Image, "mirror.example/"), "unknown registry")
		}), "warning test pods", "--base-image=mirror.example/busybox"},
	} {
		t.Run(name, func(t *testing.T) {
			s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", intercept: admissionHandler(c.policy)})
			flag, _, _ := strings.Cut(c.fixed, "=")
			t.Run("refused", func(t *testing.T) {
				if _, findings := runPreflight(t, s); !strings.Contains(findings, c.finding) || !strings.Contains(findings, flag) {
					t.Errorf("want %q and %s:\n%s", c.finding, flag, findings)
				}
			})
			if _, findings := runPreflight(t, s, c.fixed); !allFindingsOK(findings) {
				t.Errorf("with %s:\n%s", c.fixed, findings)
			}
		})
	}
}

func TestPodsNeedNoFlagForCommonRules(t *testing.T) {
	t.Parallel()
	var lookups atomic.Int64
	for name, policy := range map[string]func(*corev1.Pod) string{
		"late ServiceAccount": func(*corev1.Pod) string {
			return rejectUnless(lookups.Add(1) > 6, `error looking up service account ns/default: serviceaccount "default" not found`)
		},
		"compute quota": func(p *corev1.Pod) string {
			r := p.Spec.Containers[0].Resources
			return rejectUnless(len(r.Requests) == 2 && len(r.Limits) == 2, "failed quota: compute: must specify limits.cpu, limits.memory, requests.cpu, requests.memory")
		},
		"assigned user IDs": func(p *corev1.Pod) string {
			return rejectUnless(p.Spec.SecurityContext.RunAsUser == nil, "runAsUser: Invalid value: must be in the range of the namespace")
		},
		"no blanket toleration": func(p *corev1.Pod) string {
			return rejectUnless(len(p.Spec.Tolerations) == 0, "tolerations are not allowed")
		},
	} {
		if _, findings := runPreflight(t, startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", intercept: admissionHandler(podPolicy(policy))})); !allFindingsOK(findings) {
			t.Errorf("%s:\n%s", name, findings)
		}
	}
}

func markPodFailed(p *corev1.Pod, state corev1.ContainerState) {
	p.Status.Phase, p.Status.Conditions = corev1.PodFailed, nil
	p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "agent", State: state}}
}

var (
	imagePullFailedState     = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ErrImagePull", Message: "401 Unauthorized"}}
	agentDownloadFailedState = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: delivery.ExitNoAgent}}
)

func isAgentSourcePod(p *corev1.Pod) bool { return strings.HasPrefix(p.Name, "source-") }

func TestARunGoesOnWithoutTrafficIfTheAgentCannotBeDelivered(t *testing.T) {
	t.Parallel()
	for want, like := range map[string]fakeClusterOptions{
		"ErrImagePull": {onPodStart: func(p *corev1.Pod) { markPodFailed(p, imagePullFailedState) }},
		"allow connections between namespaces": {onPodStart: func(p *corev1.Pod) {
			if !isAgentSourcePod(p) {
				markPodFailed(p, agentDownloadFailedState)
			}
		}},
		"TCP port 9599": {shouldTimeOut: func(r *http.Request) bool { return strings.Contains(r.URL.Path, "/proxy/") }},
		"list the nodes": {intercept: func(w http.ResponseWriter, r *http.Request) bool {
			return r.URL.Path == "/api/v1/nodes" && respondJSON(w, http.StatusForbidden, nil)
		}},
	} {
		like.cidrs = "10.96.0.0/16"
		c, findings := runPreflight(t, startFakeCluster(t, like))
		if !strings.Contains(findings, "warning test pods") || !strings.Contains(findings, want) || strings.Contains(findings, "problem") || sendsTraffic(c) {
			t.Errorf("want a warning with %q, and no data plane:\n%s", want, findings)
		}
	}
}

func TestALostSourceIsReplaced(t *testing.T) {
	t.Parallel()
	var lost, replaced atomic.Bool
	c, _ := runPreflight(t, startFakeCluster(t, fakeClusterOptions{
		cidrs: "10.96.0.0/16",
		shouldTimeOut: func(r *http.Request) bool {
			return lost.Load() && !replaced.Load() && strings.Contains(r.URL.Path, "source-node-2-")
		},
		onPodStart: func(p *corev1.Pod) {
			if lost.Load() && isAgentSourcePod(p) {
				replaced.Store(true)
			} else if lost.Load() && !replaced.Load() {
				markPodFailed(p, agentDownloadFailedState)
			}
		},
	}))
	lost.Store(true)
	lease, err := c.DataPlane(t.Context(), candidate.DataPlaneRequest{})
	if err != nil {
		t.Fatal(err)
	}
	defer lease.Release()
	if _, err := lease.LendPod(t.Context(), "node-2", nil); err != nil || !replaced.Load() {
		t.Errorf("source replaced: %t, error %v", replaced.Load(), err)
	}
}

func TestANodeOfAnotherArchitectureGetsItsAgentOrIsLeftOut(t *testing.T) {
	t.Parallel()
	var commands sync.Map
	s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", onPodStart: func(p *corev1.Pod) {
		commands.Store(strings.TrimRight(p.Name, "0123456789"), p.Spec.Containers[0].Command)
		if p.Spec.NodeName == "node-4" && p.Spec.Containers[0].Image == "amd64-only" {
			markPodFailed(p, corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 255, Message: "exec format error"}})
		}
	}})
	if err := s.server.StoreNode(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "node-4"}, Status: corev1.NodeStatus{
		Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}, NodeInfo: corev1.NodeSystemInfo{Architecture: "arm64"},
		Addresses: []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: "127.0.0.5"}},
	}}); err != nil {
		t.Fatal(err)
	}
	t.Run("delivered", func(t *testing.T) {
		_, findings := runPreflight(t, s)
		arm, _ := delivery.Pack([]byte("arm64"))
		if command, _ := commands.Load("source-node-4-"); !allFindingsOK(findings) || !slices.Equal(command.([]string), arm.Serve("/agent", "9599")) {
			t.Errorf("the source on the arm64 node runs %q\n%s", command, findings)
		}
	})
	c, findings := runPreflight(t, s, "--agent-image=amd64-only")
	lease, err := c.DataPlane(t.Context(), candidate.DataPlaneRequest{})
	if err != nil {
		t.Fatal(err)
	}
	defer lease.Release()
	if len(lease.Nodes()) != 3 || !strings.Contains(findings, "warning node not used: node-4") || !strings.Contains(findings, "exec format error") {
		t.Errorf("nodes %v\n%s", lease.Nodes(), findings)
	}
}

func TestAPullSecretIsCopiedToEachNamespaceWithPods(t *testing.T) {
	t.Parallel()
	const login = `{"auths":{}}`
	var copies sync.Map
	s := startFakeCluster(t, fakeClusterOptions{
		cidrs: "10.96.0.0/16",
		intercept: func(w http.ResponseWriter, r *http.Request) bool {
			secret := corev1.Secret{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"}, Type: corev1.SecretTypeOpaque}
			switch {
			case r.URL.Path == "/api/v1/namespaces/ci/secrets/login":
				secret.Type, secret.Data = corev1.SecretTypeDockerConfigJson, map[string][]byte{corev1.DockerConfigJsonKey: []byte(login)}
			case strings.HasSuffix(r.URL.Path, "/secrets") && json.NewDecoder(r.Body).Decode(&secret) == nil:
				copies.Store(path.Base(path.Dir(r.URL.Path))+"/"+secret.Name, string(secret.Data[corev1.DockerConfigJsonKey]))
			}
			return strings.Contains(r.URL.Path, "/secrets") && respondJSON(w, http.StatusOK, secret)
		},
		onPodStart: func(p *corev1.Pod) {
			if !slices.ContainsFunc(p.Spec.ImagePullSecrets, func(s corev1.LocalObjectReference) bool {
				copied, _ := copies.Load(p.Namespace + "/" + s.Name)
				return copied == login
			}) {
				markPodFailed(p, imagePullFailedState)
			}
		},
	})
	for flags, want := range map[string]string{
		"--agent-image=private":                              "takes --image-pull-secret",
		"--agent-image=private --image-pull-secret=ci/login": "ok host network",
		"--image-pull-secret=ci/login":                       "ok host network",
		"--image-pull-secret=ci/database":                    "has the type Opaque",
	} {
		t.Run(flags, func(t *testing.T) {
			if _, findings := runPreflight(t, s, strings.Fields(flags)...); !strings.Contains(findings, want) {
				t.Errorf("want %q:\n%s", want, findings)
			}
		})
	}
}

func TestCredentialsThatExpireDuringARun(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the plugin is a shell script")
	}
	t.Parallel()
	for name, c := range map[string]struct {
		user string
		code int
	}{
		"plugin": {`{"exec":{"apiVersion":"client.authentication.k8s.io/v1","interactiveMode":"Never","command":"cat","args":["DIR/credential"]}}`, report.ExitConformant},
		"static": {`{"token":"token-0"}`, report.ExitUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			var mu sync.Mutex
			creates := 0
			// The token expires once, after five creates. Checks create Services concurrently, so no count of creates keeps a second expiry
			// from overtaking a retry. TestEachExpiryIsRetriedOnce in util/kubeconfig covers repeated expiry.
			token := func() string { return fmt.Sprint("token-", min(creates/5, 1)) }
			issue := func() {
				text := fmt.Sprintf(`{"apiVersion":"client.authentication.k8s.io/v1","kind":"ExecCredential","status":{"token":%q}}`, token())
				os.WriteFile(filepath.Join(dir, "next"), []byte(text), 0o600)
				os.Rename(filepath.Join(dir, "next"), filepath.Join(dir, "credential"))
			}
			issue()
			s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", intercept: func(w http.ResponseWriter, r *http.Request) bool {
				mu.Lock()
				defer mu.Unlock()
				if r.Header.Get("Authorization") != "Bearer "+token() {
					return respondJSON(w, http.StatusUnauthorized, nil)
				}
				if r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/services") && strings.Contains(r.UserAgent(), "api-") {
					creates++
					issue()
				}
				return false
			}})
			front := httptest.NewTLSServer(s) // client-go sends no credentials without TLS
			defer front.Close()
			os.WriteFile(s.kubeconfig, fmt.Appendf(nil, `{"clusters":[{"name":"c","cluster":{"server":%q,"insecure-skip-tls-verify":true}}],"users":[{"name":"u","user":%s}],`+
				`"contexts":[{"name":"c","context":{"cluster":"c","user":"u"}}],"current-context":"c"}`, front.URL, strings.ReplaceAll(c.user, "DIR", dir)), 0o600)
			out, errs, code := runConformance(t, dir, "run", "--tier", "cluster", "--kubeconfig", s.kubeconfig, "--focus", "api-session-affinity-*,api-port-*", "--parallel", "2", "--expectations", "none", "--report-dir", "out")
			var result report.Report
			data, _ := os.ReadFile(filepath.Join(dir, "out", "report.json"))
			if err := json.Unmarshal(data, &result); err != nil || code != c.code || creates < 5 {
				t.Fatalf("exit code %d, want %d; %d Services; %v\n%s%s", code, c.code, creates, err, out, errs)
			}
			unknown := result.Summary.Checks.Unknown
			if name == "plugin" && (unknown > 0 || strings.Contains(errs, "cleaning up")) || name == "static" && (unknown > 4 || result.NotRun == 0 || !strings.Contains(out, "stopped early: the credentials have expired")) {
				t.Errorf("%d checks are unknown, %d did not run\n%s%s", unknown, result.NotRun, out, errs)
			}
		})
	}
}

func TestAnEmptyImplementationFileGetsAWarning(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	os.WriteFile(filepath.Join(dir, "empty.yaml"), []byte("# to do\n"), 0o600)
	if _, errs, code := runConformance(t, dir, "doctor", "--implementation", "empty.yaml"); code != 0 || !strings.Contains(errs, "warning: empty.yaml is empty") {
		t.Errorf("exit code %d\n%s", code, errs)
	}
}

func TestWrongPolicyFlagsAreExplained(t *testing.T) {
	for flag, want := range map[string]string{
		"--toleration=a=b:Never":                           "the effect must be",
		"--toleration=:NoSchedule":                         "must be non-empty",
		"--node-selector=a in b":                           "--node-selector:",
		"--image-pull-secret=login":                        "NAMESPACE/NAME",
		"--base-image=Not An Image":                        "name an image",
		"--pod-resources=cpu=1":                            "requests.RESOURCE=QUANTITY",
		"--pod-resources=limits.cpu=lots":                  "must be a quantity",
		"--pod-resources=requests.cpu=1":                   "is above limits.cpu",
		"--namespace-label=team":                           "KEY=VALUE",
		"--namespace-label=service-conformance/run=x":      "the run sets",
		"--object-label=team=a b":                          "a valid label",
		"--object-label=service.kubernetes.io/headless=no": "changes how Services behave",
	} {
		if err := parsedFlags(t, "--tier=cluster", flag).cluster.policy.parse(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", flag, err, want)
		}
	}
}
