package cli

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/tier/cluster"
	"github.com/service-conformance/conformance/internal/tier/reference"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

type recordedRequest struct {
	Method      string `json:"method"`
	URI         string `json:"uri"`
	ContentType string `json:"contentType,omitempty"`
	By          string `json:"by"` // the User-Agent, which names the check
	Code        int    `json:"code"`
}

type requestRecorder struct {
	mu       sync.Mutex
	requests []recordedRequest
}

func (r *requestRecorder) add(request *http.Request, code int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requests = append(r.requests, recordedRequest{request.Method, request.URL.RequestURI(), request.Header.Get("Content-Type"), request.UserAgent(), code})
}

type recordingTransport struct {
	http.RoundTripper
	recorder *requestRecorder
}

func (r recordingTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := r.RoundTripper.RoundTrip(request)
	if err == nil {
		r.recorder.add(request, response.StatusCode)
	}
	return response, err
}

// hybridCandidate looks like an existing cluster to the checks. API checks go through the cluster tier to a fake cluster.
// Traffic checks use the reference implementation, limited to the capabilities of the cluster tier.
type hybridCandidate struct {
	*cluster.Cluster
	reference *reference.Reference
	recorder  *requestRecorder
}

func (c *hybridCandidate) Describe() candidate.Description {
	d := c.Cluster.Describe()
	d.Capabilities = append(slices.Clone(d.Capabilities), spec.VirtualClock) // the reference's clock advances only on request
	d.Declarations = maps.Clone(c.reference.Describe().Declarations)         // the reference implementation acts as the proxy, so use its declarations
	delete(d.Declarations, spec.LoadBalancers)                               // skip the load balancer checks, because RBAC forbids them to label nodes
	return d
}

func (c *hybridCandidate) DataPlane(ctx context.Context, request candidate.DataPlaneRequest) (candidate.DataPlane, error) {
	request.LendNamespace = false // do not borrow a pooled namespace, because the reference creates its pods in separate ones
	request.LoadBalancers = 0     // reserve none in the cluster, which may never get them back; the reference has its own
	own, err := c.Cluster.DataPlane(ctx, request)
	if err != nil {
		return nil, err
	}
	if c.Cluster.Describe().Disposable { // release the cluster's data plane, so that checks that need the whole cluster do not wait for it
		defer own.Release()
	}
	plane, err := c.reference.DataPlane(ctx, request)
	return &hybridLease{plane, c.recorder, own.Access().Metadata}, err
}

// hybridLease is the data plane that one check gets. It wraps the reference implementation's data plane, and records the check's API requests.
// Like the cluster tier, it cannot give a check nodes for exclusive use.
type hybridLease struct {
	candidate.DataPlane
	recorder *requestRecorder
	metadata candidate.Metadata
}

func (l *hybridLease) Access() candidate.Access {
	a := l.DataPlane.Access()
	a.Direct, a.Metadata = recordingTransport{a.Direct, l.recorder}, l.metadata
	return a
}

// runAsRecorderEnvVar holds recorderOptions as JSON. If it is set, the test binary runs all checks on a cluster and prints their requests.
const runAsRecorderEnvVar = "CONFORMANCE_TEST_AS_RECORDER"

type recorderOptions struct {
	cluster.Options
	Slow bool
}

// recording is the output of a process started with runAsRecorderEnvVar.
type recording struct {
	Sent    []recordedRequest `json:"sent"` // requests of data plane checks; the fake cluster records all others
	Results []result.Result   `json:"results"`
}

func runChecksAndPrintRequests() int {
	var r requestRecorder
	var out recording
	err := func() error {
		var o recorderOptions
		if err := json.Unmarshal([]byte(os.Getenv(runAsRecorderEnvVar)), &o); err != nil {
			return err
		}
		c, err := cluster.Open(context.Background(), o.Options)
		if err != nil {
			return err
		}
		behind, err := reference.New(reference.Options{Seed: 1, Version: c.Describe().Version})
		if err != nil {
			return err
		}
		selection := runner.Selection{Slow: o.Slow}
		if !o.Slow {
			selection.Skip = largeFillChecks
		}
		if o.Disposable {
			selection.ServiceCIDRs = []string{spec.ServiceCIDRs(o.ServiceCIDRs).String()}
		}
		return runner.Run(context.Background(), runner.Options{
			Selection: selection, Candidate: &hybridCandidate{c, behind, &r}, Parallel: 1, Seed: 1,
			Sink: func(e result.Event) {
				if e.Result != nil {
					out.Results = append(out.Results, *e.Result)
				}
			},
		})
	}()
	out.Sent = r.requests
	if err == nil {
		err = json.NewEncoder(os.Stdout).Encode(out)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return report.ExitHarness
	}
	return 0
}

// recordCheckRequests runs the checks on a fake cluster and returns their requests. If thorough is true, it also runs the slow checks and
// the checks that fill large Service CIDRs. Those send the same kinds of requests on every cluster, so one thorough run is enough.
// A thorough run also makes admission control require labels. That must not change any verdict, although some checks set the same label keys.
func recordCheckRequests(t *testing.T, clusterOptions fakeClusterOptions, thorough bool) []recordedRequest {
	t.Helper()
	var r requestRecorder
	var metadata candidate.Metadata
	clusterOptions.afterRequest = r.add
	if thorough {
		labels := map[string]string{"team": "net", "app": "conformance"}
		clusterOptions.intercept, metadata = admissionHandler(rejectWithoutTeamLabel[metav1.Object]), candidate.Metadata{NamespaceLabels: labels, ObjectLabels: labels}
	}
	o := startFakeCluster(t, clusterOptions).clusterOptions()
	o.Metadata = metadata
	rec := runRecorderProcess(t, recorderOptions{o, thorough})
	return append(r.requests, rec.Sent...)
}

// runRecorderProcess runs all checks in a child process, and returns its recording. It fails the test unless each check passes or is skipped.
func runRecorderProcess(t *testing.T, o recorderOptions) recording {
	t.Helper()
	options, err := json.Marshal(o)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env = append(os.Environ(), runAsRecorderEnvVar+"="+string(options))
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		t.Fatalf("%v\n%s", err, errs.String())
	}
	var rec recording
	if err := json.Unmarshal(out.Bytes(), &rec); err != nil {
		t.Fatal(err)
	}
	decided := 0
	for _, got := range rec.Results {
		switch got.Verdict {
		case result.Conformant:
			decided++
		case result.NotApplicable, result.NotJudged:
		default: // any other verdict means that the check stopped early, so some of its requests are not recorded
			t.Errorf("%s is %s: %s %+v", got.Check, got.Verdict, got.Reason, got.Failure)
		}
	}
	if decided < 400 {
		t.Errorf("%d checks were decided: that cannot be what a cluster in use decides", decided)
	}
	return rec
}

// recordTierRequests returns the API requests that the cluster tier sends for each operation that checks can call, and for `conformance cleanup`.
func recordTierRequests(t *testing.T, clusterOptions fakeClusterOptions) []recordedRequest {
	t.Helper()
	ctx := t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var r requestRecorder
	clusterOptions.afterRequest = r.add
	s := startFakeCluster(t, clusterOptions)
	c, err := cluster.Open(ctx, s.clusterOptions())
	must(err)
	namespace := func(name string) string {
		_, err := s.admin.CoreV1().Namespaces().Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{
			Name: name, Labels: map[string]string{testobjects.RunLabel: "run"},
		}}, metav1.CreateOptions{})
		must(err)
		return name
	}
	lease, err := c.DataPlane(ctx, candidate.DataPlaneRequest{})
	must(err)
	ns := namespace("conformance-lease")
	names := []candidate.PodName{{Namespace: ns, Name: "ready"}, {Namespace: ns, Name: "unready"}}
	for i, name := range names {
		_, err = lease.StartPod(ctx, candidate.Pod{PodName: name, Node: lease.Nodes()[0].Name, Unready: i == 1})
		must(err)
	}
	must(lease.SetReady(ctx, names[0], false))
	must(lease.Kill(ctx, names[1]))
	must(lease.Terminate(ctx, names[1]))
	must(lease.Remove(ctx, names[1]))
	for _, from := range []candidate.Client{{Pod: names[0]}, {Node: lease.Nodes()[1].Name}} {
		_, err = lease.Send(ctx, []candidate.Probe{{From: from}})
		must(err)
	}
	_, err = lease.Resolve(ctx, []candidate.Question{{Name: "kubernetes.default.svc", Type: candidate.A}})
	must(err)
	own, err := s.admin.CoreV1().Services(metav1.NamespaceDefault).Get(ctx, "kubernetes", metav1.GetOptions{})
	must(err)
	_, err = lease.Diagnose(ctx, netip.AddrPortFrom(mustParseAddr(t, own.Spec.ClusterIP), 443))
	must(err)
	lease.Release()
	expectSecondLeaseReusesPod(t, s, c)
	expectAPIChecksReuseNamespace(t, s, c)
	must(c.Close(ctx))

	left := &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Name: "held", Finalizers: []string{"service-conformance/hold"}},
		Spec:       corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}},
	}
	_, err = s.admin.CoreV1().Services(namespace("conformance-left")).Create(ctx, left, metav1.CreateOptions{})
	must(err)
	client, err := cluster.Connect(s.kubeconfig)
	must(err)
	_, err = cluster.Cleanup(ctx, client, 0)
	must(err)
	return r.requests
}

// expectAPIChecksReuseNamespace asserts that consecutive API checks get the same namespace, until one of them leaves a Service in it.
func expectAPIChecksReuseNamespace(t *testing.T, s *fakeCluster, c *cluster.Cluster) {
	t.Helper()
	var names []string
	for i := range 3 {
		lease, err := c.ControlPlane(t.Context(), candidate.Request{LendNamespace: true})
		if err != nil {
			t.Fatal(err)
		}
		names = append(names, lease.(contract.NamespaceLender).LentNamespace())
		if i == 1 {
			left := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "left"}, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}}}
			if _, err := s.admin.CoreV1().Services(names[i]).Create(t.Context(), left, metav1.CreateOptions{}); err != nil {
				t.Fatal(err)
			}
		}
		lease.Release()
	}
	if names[0] == "" || names[1] != names[0] || names[2] == names[0] {
		t.Errorf("the leases had the namespaces %q; want the same one twice, then another", names)
	}
}

// expectSecondLeaseReusesPod asserts that a second lease reuses the namespace and the pod of the first, with nothing else left over.
func expectSecondLeaseReusesPod(t *testing.T, s *fakeCluster, c *cluster.Cluster) {
	t.Helper()
	ctx := t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	wanted := candidate.Pod{PodName: candidate.PodName{Name: "app-1"}, AnyName: true, Labels: map[string]string{"app": "first"}}
	first, err := c.DataPlane(ctx, candidate.DataPlaneRequest{LendNamespace: true})
	must(err)
	wanted.Namespace, wanted.Node = first.(contract.NamespaceLender).LentNamespace(), first.Nodes()[0].Name
	kept, err := first.StartPod(ctx, wanted)
	must(err)
	must(first.SetReady(ctx, kept.PodName, false))
	ended, err := first.StartPod(ctx, wanted)
	must(err)
	must(first.Terminate(ctx, ended.PodName))
	slice := &discoveryv1.EndpointSlice{ObjectMeta: metav1.ObjectMeta{Name: "mine"}, AddressType: discoveryv1.AddressTypeIPv4, Endpoints: []discoveryv1.Endpoint{}}
	_, err = s.admin.DiscoveryV1().EndpointSlices(wanted.Namespace).Create(ctx, slice, metav1.CreateOptions{})
	must(err)
	first.Release()

	second, err := c.DataPlane(ctx, candidate.DataPlaneRequest{LendNamespace: true})
	must(err)
	if got := second.(contract.NamespaceLender).LentNamespace(); got != wanted.Namespace {
		t.Fatalf("the second lease has the namespace %s, want %s", got, wanted.Namespace)
	}
	slices, err := s.admin.DiscoveryV1().EndpointSlices(wanted.Namespace).List(ctx, metav1.ListOptions{})
	must(err)
	pods, err := s.admin.CoreV1().Pods(wanted.Namespace).List(ctx, metav1.ListOptions{})
	must(err)
	if len(slices.Items) > 0 || len(pods.Items) != 1 || pods.Items[0].Name != kept.Name || pods.Items[0].Labels["app"] != "" {
		t.Errorf("left of the first lease: %d slices, pods %+v", len(slices.Items), pods.Items)
	}
	wanted.Labels = map[string]string{"app": "second"}
	again, err := second.StartPod(ctx, wanted)
	must(err)
	other, err := second.StartPod(ctx, wanted)
	must(err)
	object, err := s.admin.CoreV1().Pods(wanted.Namespace).Get(ctx, again.Name, metav1.GetOptions{})
	must(err)
	if again.PodName != kept.PodName || object.Labels["app"] != "second" {
		t.Errorf("lent %s with %v, want %s", again.PodName, object.Labels, kept.PodName)
	}
	if other.PodName == kept.PodName || other.PodName == ended.PodName {
		t.Errorf("%s was lent twice, or has ended", other.PodName)
	}
	second.Release()
}

func mustParseAddr(t *testing.T, text string) netip.Addr {
	t.Helper()
	a, err := netip.ParseAddr(text)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

type rbacAttributes struct {
	verb, group, resource string // resource includes any subresource, as in pods/proxy
	name                  string
	path                  string // for a non-resource request, which has only a verb and a path
}

func (a rbacAttributes) String() string {
	if a.path != "" {
		return a.verb + " " + a.path
	}
	return strings.TrimSpace(fmt.Sprintf("%s %s %s", a.verb, schema.GroupResource{Group: a.group, Resource: a.resource}, a.name))
}

// rbacAttributesOf derives the attributes of a request as the API server does (k8s.io/apiserver, pkg/endpoints/request). A
// PUT or apply creates a missing object, so it also needs the create permission (pkg/endpoints/handlers).
func rbacAttributesOf(t *testing.T, s recordedRequest) []rbacAttributes {
	t.Helper()
	at, err := url.ParseRequestURI(s.URI)
	if err != nil {
		t.Fatal(err)
	}
	parts := strings.Split(strings.Trim(at.Path, "/"), "/")
	a := rbacAttributes{verb: strings.ToLower(s.Method)}
	switch {
	case parts[0] == "api" && len(parts) > 2:
		parts = parts[2:]
	case parts[0] == "apis" && len(parts) > 3:
		a.group, parts = parts[1], parts[3:]
	default:
		a.path = at.Path
		return []rbacAttributes{a}
	}
	if parts[0] == "namespaces" && len(parts) > 2 && parts[2] != "status" && parts[2] != "finalize" {
		parts = parts[2:]
	}
	a.resource = parts[0]
	if len(parts) > 1 {
		a.name = parts[1]
	}
	if len(parts) > 2 {
		a.resource += "/" + parts[2]
	}
	switch s.Method {
	case http.MethodGet, http.MethodHead:
		switch {
		case a.name != "":
			a.verb = "get"
		case at.Query().Get("watch") == "true" || at.Query().Get("watch") == "1":
			a.verb = "watch"
		default:
			a.verb = "list"
		}
	case http.MethodPost:
		a.verb = "create"
	case http.MethodPut:
		a.verb = "update"
	case http.MethodDelete:
		if a.name == "" {
			a.verb = "deletecollection"
		}
	}
	all := []rbacAttributes{a}
	creates := s.Method == http.MethodPut || s.Method == http.MethodPatch && s.ContentType == string(types.ApplyPatchType)
	if creates && (s.Code == http.StatusCreated || s.Code == http.StatusNotFound) {
		a.verb = "create"
		all = append(all, a)
	}
	return all
}

func TestRequestsHaveTheAttributesThatTheAPIServerFinds(t *testing.T) {
	const apply = "application/apply-patch+yaml"
	for _, c := range []struct {
		request recordedRequest
		want    string
	}{
		{recordedRequest{Method: "GET", URI: "/api/v1/namespaces/ns/services/web"}, "get services web"},
		{recordedRequest{Method: "GET", URI: "/api/v1/namespaces/ns/services/"}, "list services"},
		{recordedRequest{Method: "GET", URI: "/api/v1/services?watch=true"}, "watch services"},
		{recordedRequest{Method: "DELETE", URI: "/api/v1/namespaces/ns/services"}, "deletecollection services"},
		{recordedRequest{Method: "DELETE", URI: "/api/v1/namespaces/ns"}, "delete namespaces ns"},
		{recordedRequest{Method: "POST", URI: "/api/v1/namespaces/ns/pods/http:web:80/proxy/probe?lease=1"}, "create pods/proxy http:web:80"},
		{recordedRequest{Method: "PUT", URI: "/apis/discovery.k8s.io/v1/namespaces/ns/endpointslices/web", Code: 200}, "update endpointslices.discovery.k8s.io web"},
		{recordedRequest{Method: "PUT", URI: "/api/v1/namespaces/ns/services/web/status", Code: 404}, "update services/status web, create services/status web"},
		{recordedRequest{Method: "PATCH", URI: "/api/v1/namespaces/ns/services/web", ContentType: apply, Code: 201}, "patch services web, create services web"},
		{recordedRequest{Method: "PATCH", URI: "/api/v1/namespaces/ns/services/web", ContentType: "application/merge-patch+json", Code: 404}, "patch services web"},
		{recordedRequest{Method: "GET", URI: "/apis/networking.k8s.io/v1/servicecidrs/kubernetes"}, "get servicecidrs.networking.k8s.io kubernetes"},
		{recordedRequest{Method: "GET", URI: "/apis/networking.k8s.io/v1"}, "get /apis/networking.k8s.io/v1"},
		{recordedRequest{Method: "GET", URI: "/version?timeout=10s"}, "get /version"},
	} {
		var all []string
		for _, a := range rbacAttributesOf(t, c.request) {
			all = append(all, a.String())
		}
		if got := strings.Join(all, ", "); got != c.want {
			t.Errorf("%s %s: %s, want %s", c.request.Method, c.request.URI, got, c.want)
		}
	}
}

// allowedForEveryUser reports whether every authenticated user may make a request, through the roles system:discovery and
// system:public-info-viewer (https://kubernetes.io/docs/reference/access-authn-authz/rbac/#discovery-roles).
func allowedForEveryUser(a rbacAttributes) bool {
	if a.verb != "get" {
		return false
	}
	for _, path := range []string{"/api", "/apis", "/openapi", "/version", "/healthz", "/livez", "/readyz"} {
		if a.path == path || strings.HasPrefix(a.path, path+"/") {
			return true
		}
	}
	return false
}

func ruleGrants(rule rbacv1.PolicyRule, a rbacAttributes) bool {
	if a.path != "" {
		return slices.Contains(rule.Verbs, a.verb) && slices.Contains(rule.NonResourceURLs, a.path)
	}
	return slices.Contains(rule.Verbs, a.verb) && slices.Contains(rule.APIGroups, a.group) &&
		slices.Contains(rule.Resources, a.resource) && (len(rule.ResourceNames) == 0 || slices.Contains(rule.ResourceNames, a.name))
}

func readRBACManifest(t *testing.T) (namespace corev1.Namespace, account corev1.ServiceAccount, role rbacv1.ClusterRole, binding rbacv1.ClusterRoleBinding) {
	t.Helper()
	byKind := map[string]any{"Namespace": &namespace, "ServiceAccount": &account, "ClusterRole": &role, "ClusterRoleBinding": &binding}
	for _, text := range readYAMLDocuments(t, filepath.Join("..", "..", "fixtures", "rbac.yaml")) {
		var kind metav1.TypeMeta
		if err := yaml.Unmarshal(text, &kind); err != nil {
			t.Fatal(err)
		}
		into := byKind[kind.Kind]
		if into == nil {
			t.Fatalf("rbac.yaml has a second %q, or one that nobody expects", kind.Kind)
		}
		delete(byKind, kind.Kind)
		if err := yaml.UnmarshalStrict(text, into); err != nil {
			t.Fatalf("rbac.yaml, %s: %v", kind.Kind, err)
		}
	}
	if len(byKind) > 0 {
		t.Fatalf("rbac.yaml lacks %v", byKind)
	}
	return namespace, account, role, binding
}

func readYAMLDocuments(t *testing.T, path string) (texts [][]byte) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for reader := utilyaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(data))); ; {
		text, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return texts
		}
		if err != nil {
			t.Fatal(err)
		}
		texts = append(texts, text)
	}
}

// fixtures/rbac.yaml must change whenever a check starts or stops sending a kind of request.
func TestRBACGrantsWhatIsSentAndNothingElse(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	_, account, role, binding := readRBACManifest(t)
	bound := rbacv1.Subject{Kind: "ServiceAccount", Name: account.Name, Namespace: account.Namespace}
	if binding.RoleRef.Name != role.Name || !slices.Equal(binding.Subjects, []rbacv1.Subject{bound}) {
		t.Errorf("the role %s is not bound to the service account %s/%s: %+v", role.Name, account.Namespace, account.Name, binding)
	}
	used := map[rbacAttributes]string{} // maps each kind of request to the User-Agent of a client that sent it
	for i, clusterOptions := range []fakeClusterOptions{
		{cidrs: "10.96.0.0/16", proxyMode: "iptables"},
		{cidrs: "fd00:10:96::/108,10.96.0.0/16", proxyMode: "nftables"},
		{cidrs: "10.96.0.0/16", proxyMode: "ipvs", version: "v1.31.0", noStreamingLists: true},
	} {
		for _, s := range append(recordCheckRequests(t, clusterOptions, i == 0), recordTierRequests(t, clusterOptions)...) {
			for _, a := range rbacAttributesOf(t, s) {
				if !slices.ContainsFunc(role.Rules, func(rule rbacv1.PolicyRule) bool { return slices.Contains(rule.ResourceNames, a.name) }) {
					a.name = "" // drop a name that no rule mentions, so that requests for different objects share one entry
				}
				used[a] = s.By
			}
		}
	}
	var fallback requestRecorder
	runPreflight(t, startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", afterRequest: fallback.add, shouldTimeOut: func(r *http.Request) bool { return strings.Contains(r.URL.Path, "/proxy/") }}))
	for _, s := range fallback.requests {
		if a := rbacAttributesOf(t, s)[0]; a.resource == "pods/portforward" || a.resource == "resourcequotas" {
			used[a] = s.By
		}
	}
	// The role need not grant these two requests. Cleanup sends them to find objects that only --disposable creates, and ignores Forbidden.
	maps.DeleteFunc(used, func(a rbacAttributes, by string) bool {
		return by == "conformance" && (a.String() == "list ipaddresses.networking.k8s.io" || a.String() == "get configmaps")
	})
	for a, by := range used {
		// The role should not grant the writes of these two checks. They try a dry run first, and skip themselves if the dry run is forbidden.
		optional := a.verb != "get" && (strings.Contains(by, "(alloc-ip-address-parent)") || strings.Contains(by, "(alloc-service-cidr-validation)")) &&
			strings.Contains(a.String(), ".networking.k8s.io")
		if !allowedForEveryUser(a) && !optional && !slices.ContainsFunc(role.Rules, func(rule rbacv1.PolicyRule) bool { return ruleGrants(rule, a) }) {
			t.Errorf("%s is sent by %s and not granted", a, by)
		}
	}
	expectAllRulesUsed(t, role.Rules, used)
}

func TestTheDisposableRoleAddsWhatSuchARunSendsAndNothingElse(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	_, _, basic, _ := readRBACManifest(t)
	var role rbacv1.ClusterRole
	if err := yaml.UnmarshalStrict(readYAMLDocuments(t, "../../fixtures/rbac-disposable.yaml")[0], &role); err != nil {
		t.Fatal(err)
	}
	var r requestRecorder
	s := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/24", proxyMode: "iptables", afterRequest: r.add})
	o := s.clusterOptions()
	o.Disposable = true
	traffic := runRecorderProcess(t, recorderOptions{o, true}).Sent
	expectExit(t, t.TempDir(), 0, "cleanup --kubeconfig "+s.kubeconfig)
	used, rules := map[rbacAttributes]string{}, slices.Concat(basic.Rules, role.Rules)
	for _, request := range slices.Concat(r.requests, traffic) {
		for _, a := range rbacAttributesOf(t, request) {
			if used[a] == "" && !allowedForEveryUser(a) && !slices.ContainsFunc(rules, func(rule rbacv1.PolicyRule) bool { return ruleGrants(rule, a) }) {
				t.Errorf("%s is sent by %s and not granted", a, request.By)
			}
			used[a] = request.By
		}
	}
	expectAllRulesUsed(t, role.Rules, used)
}

func expectAllRulesUsed(t *testing.T, rules []rbacv1.PolicyRule, used map[rbacAttributes]string) {
	t.Helper()
	for _, rule := range rules {
		for _, group := range rule.APIGroups {
			for _, resource := range rule.Resources {
				for _, verb := range rule.Verbs {
					one := rbacv1.PolicyRule{APIGroups: []string{group}, Resources: []string{resource}, Verbs: []string{verb}, ResourceNames: rule.ResourceNames}
					if !slices.ContainsFunc(slices.Collect(maps.Keys(used)), func(a rbacAttributes) bool { return ruleGrants(one, a) }) {
						t.Errorf("%s %s %v is granted and not sent by anybody", verb, schema.GroupResource{Group: group, Resource: resource}, rule.ResourceNames)
					}
				}
			}
		}
	}
}
