package hazard

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/util/insist"
)

// maxServices is how many Services created through one Guard may exist at a time. The limit does not apply if the cluster is Disposable.
const maxServices = 100

// Guard is an http.RoundTripper that sends only the API requests that are safe in a cluster with real workloads: reads, dry runs, writes that the
// server rejects, and writes of harmless objects in the caller's own namespaces. It is safe for concurrent use.
type Guard struct {
	Next http.RoundTripper
	// Disposable means that the cluster exists only for tests, so the Guard blocks only writes that would provision a load balancer.
	Disposable bool
	// Owns reports whether a namespace belongs to the caller.
	Owns func(namespace string) bool
	// Primary is the cluster's default IP family.
	Primary corev1.IPFamily
	// DryRun means that the server supports dry runs. Without them, a possibly unsafe write is blocked even if the server would reject the write.
	DryRun bool
	// NodePorts restricts the node ports that Services may use. It is nil if the whole node port range is safe.
	NodePorts *NodePorts
	// Blocked is called with the reason before a request is blocked.
	Blocked func(reason string)

	serviceCount atomic.Int64
}

// BlockedError is the error of a request that a Guard did not send.
type BlockedError struct {
	Reason string
	// DryRun is the response to the same request as a dry run, or nil if none was sent.
	DryRun *http.Response
}

func (e *BlockedError) Error() string { return "not sent, because " + e.Reason }

// namespacedPathPattern matches a request path. Its capture groups are the namespace, the resource, the name and the subresource.
var namespacedPathPattern = regexp.MustCompile(`/namespaces(?:/([^/]+)(?:/([^/]+)(?:/([^/]+)(?:/([^/]+))?)?)?)?/?$`)

// RoundTrip implements http.RoundTripper.
func (g *Guard) RoundTrip(request *http.Request) (*http.Response, error) {
	isDryRun := request.URL.Query().Has("dryRun") && request.Method != http.MethodDelete // the server ignores dryRun in the URL of a DELETE with a body
	if request.Method == http.MethodGet || request.Method == http.MethodHead || isDryRun {
		return g.Next.RoundTrip(request)
	}
	var body []byte
	if request.Body != nil {
		var err error
		body, err = io.ReadAll(request.Body)
		if err = errors.Join(err, request.Body.Close()); err != nil {
			return nil, err
		}
	}
	target := namespacedPathPattern.FindStringSubmatch(request.URL.Path)
	if suspicion, result := g.whyWriteMayBeUnsafe(request, target, body); suspicion != "" {
		reason, dryRun, err := g.confirmWithDryRun(request, body, result, suspicion)
		switch {
		case err != nil:
			return nil, err
		case reason != "":
			g.Blocked(reason)
			return nil, &BlockedError{Reason: reason, DryRun: dryRun}
		case suspicion == LoadBalancer && dryRun.StatusCode >= http.StatusBadRequest: // do not send the real write, which might be accepted
			return dryRun, nil
		}
	}
	response, err := g.Next.RoundTrip(withBody(request, body))
	if err == nil && target != nil && target[2] == "services" {
		switch {
		case response.StatusCode == http.StatusCreated:
			g.serviceCount.Add(1)
		case response.StatusCode == http.StatusOK && request.Method == http.MethodDelete:
			g.serviceCount.Add(-1)
		}
	}
	return response, err
}

// admissionWebhookReason is the reason to dry-run a Service write that looks safe: a webhook could still set a class that provisions a load balancer.
const admissionWebhookReason = "admission may change its loadBalancerClass"

var clearsLoadBalancerClassPattern = regexp.MustCompile(`loadBalancerClass"?: ?(null|"")|"remove","path":"/spec/loadBalancerClass"`)

// whyWriteMayBeUnsafe returns why a write may be unsafe, or "". target holds the submatches of namespacedPathPattern. If a dry run can settle the suspicion,
// result is an empty object into which to decode the dry run's response.
func (g *Guard) whyWriteMayBeUnsafe(request *http.Request, target []string, body []byte) (suspicion string, result runtime.Object) {
	mentionsLoadBalancer := bytes.Contains(body, []byte(corev1.ServiceTypeLoadBalancer)) || bytes.Contains(body, []byte("loadBalancerClass"))
	if g.Disposable && (target == nil || target[2] != "services" || !mentionsLoadBalancer) {
		return "", nil
	}
	if !g.Disposable && (target == nil || target[1] != "" && !g.Owns(target[1])) {
		return "it changes an object outside its own namespaces", &metav1.Status{}
	}
	switch resource, subresource := target[2], target[4]; {
	case request.Method == http.MethodDelete, resource == "", resource == "pods" && request.Method == http.MethodPatch && subresource == "":
		return "", nil
	case resource == "services" && request.Method == http.MethodPost && g.serviceCount.Load() >= maxServices && !g.Disposable:
		return fmt.Sprintf("it creates more than %d Services", maxServices), nil
	case resource == "services":
		return g.inspectService(request, body, mentionsLoadBalancer)
	case resource == "endpointslices":
		result = &discoveryv1.EndpointSlice{}
	case resource == "endpoints":
		result = &corev1.Endpoints{}
	default:
		return "it writes " + resource + " directly", nil
	}
	return g.inspectObject(request.Header.Get("Content-Type"), body, result.DeepCopyObject()), result
}

func (g *Guard) inspectService(request *http.Request, body []byte, mentionsLoadBalancer bool) (suspicion string, result runtime.Object) {
	// The body of a merge patch decodes as a partial Service. For a body that does not decode, only a dry run can show what would be stored.
	var sent corev1.Service
	suspicion = g.inspectObject(request.Header.Get("Content-Type"), body, &sent)
	if suspicion == LoadBalancer && sent.Spec.LoadBalancerClass == nil && request.Method == http.MethodPost {
		return suspicion, nil
	}
	if clearsLoadBalancerClassPattern.Match(body) && !bytes.Contains(body, []byte("type")) {
		suspicion = LoadBalancer
	}
	if g.NodePorts != nil {
		if unsafe := g.NodePorts.inspectRequest(&sent, request.Method == http.MethodPost); unsafe != "" {
			return unsafe, nil
		}
		if request.Method != http.MethodPost { // ask for a dry run, because only the server knows whether this update would allocate a node port
			suspicion = cmp.Or(suspicion, unsafeNodePortReason)
		}
	}
	if !g.Disposable && mayDropIPFamily(request.Method, body, &sent) {
		suspicion = cmp.Or(suspicion, "it may drop the IP family of an external address")
	}
	if mentionsLoadBalancer && g.DryRun {
		suspicion = cmp.Or(suspicion, admissionWebhookReason)
	}
	return suspicion, &corev1.Service{}
}

// mayDropIPFamily reports whether a request may downgrade a dual-stack Service. The server then drops the second IP family, even if an
// update still lists it, and keeps the external IPs of that family.
func mayDropIPFamily(method string, body []byte, sent *corev1.Service) bool {
	mayBeDualStack := method == http.MethodPatch || method == http.MethodPut && len(sent.Spec.IPFamilies) > 1
	return mayBeDualStack && bytes.Contains(body, []byte(corev1.IPFamilyPolicySingleStack))
}

func (g *Guard) inspectObject(contentType string, body []byte, into runtime.Object) string {
	var err error
	if strings.HasPrefix(contentType, runtime.ContentTypeProtobuf) {
		err = runtime.DecodeInto(serializer.NewCodecFactory(apiclient.Scheme()).UniversalDeserializer(), body, into)
	} else {
		err = yaml.Unmarshal(body, into)
	}
	if err != nil {
		return "it sends a request whose effect cannot be predicted"
	}
	if what := Of(into, g.Primary); what == loadBalancerHazard || what != "" && !g.Disposable {
		return "it stores " + what
	}
	return ""
}

// confirmWithDryRun sends a possibly unsafe write as a dry run, and returns the reason to block it. The reason is empty if the server rejects the
// write or would store a harmless object. If the parameter result is a *metav1.Status, the write is allowed only if the server rejects it.
func (g *Guard) confirmWithDryRun(request *http.Request, body []byte, result runtime.Object, suspicion string) (reason string, _ *http.Response, _ error) {
	// A DELETE is never tried as a dry run: if its body has options, the server ignores the dryRun query parameter and really deletes.
	if !g.DryRun || result == nil || request.Method == http.MethodDelete {
		return suspicion, nil, nil
	}
	dry := withBody(request, body)
	query := dry.URL.Query()
	query.Set("dryRun", metav1.DryRunAll)
	dry.URL.RawQuery = query.Encode()
	dry.Header.Set("Accept", runtime.ContentTypeJSON)
	response, err := g.Next.RoundTrip(dry)
	if err != nil {
		return "", nil, err
	}
	stored, err := io.ReadAll(response.Body)
	err = errors.Join(err, response.Body.Close())
	response.Body = io.NopCloser(bytes.NewReader(stored))
	_, onlyRejection := result.(*metav1.Status)
	switch code := response.StatusCode; {
	case err != nil:
		return "", nil, err
	case code == http.StatusTooManyRequests, code > http.StatusInternalServerError, insist.TimeoutInside(code, string(stored)):
		return "", nil, fmt.Errorf("dry run before the request: status %d", code)
	case code == http.StatusInternalServerError && suspicion != admissionWebhookReason && (g.NodePorts != nil || suspicion == LoadBalancer):
		return suspicion, nil, nil // block the write: a dry run may find no free node port although the real request would
	case code >= http.StatusBadRequest:
		return "", response, nil
	case onlyRejection:
		return suspicion, nil, nil
	}
	reason = g.inspectObject(runtime.ContentTypeJSON, stored, result)
	if svc, ok := result.(*corev1.Service); ok && g.NodePorts != nil {
		reason = cmp.Or(reason, g.NodePorts.inspectDryRunResult(svc))
	}
	return reason, response, nil
}

func withBody(request *http.Request, body []byte) *http.Request {
	clone := request.Clone(request.Context())
	if len(body) > 0 {
		clone.Body = io.NopCloser(bytes.NewReader(body))
	}
	return clone
}
