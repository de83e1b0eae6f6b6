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

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
)

// maxServices is how many Services one Guard lets exist at a time.
const maxServices = 100

// Guard is a transport that lets through only the API requests that are safe in a cluster in use: reads, dry runs,
// writes that the server rejects, and writes of ordinary objects in the caller's own namespaces. It is safe for
// concurrent use.
type Guard struct {
	Next http.RoundTripper
	// Owns reports whether a namespace belongs to the caller.
	Owns func(namespace string) bool
	// Primary is the cluster's default IP family.
	Primary corev1.IPFamily
	// DryRun says that the server supports dry runs. Without them, a suspicious write is blocked even if it is invalid.
	DryRun bool
	// NodePorts is nil if every port of the node port range is safe.
	NodePorts *NodePorts
	// Blocked is called with the reason before a request is blocked.
	Blocked func(reason string)

	services atomic.Int64
}

// ErrBlocked is the error of a request that a Guard did not send.
var ErrBlocked = errors.New("not sent, because the cluster is in use")

// namespaced matches a request path. Its groups are the namespace, the resource, the name and the subresource.
var namespaced = regexp.MustCompile(`/namespaces(?:/([^/]+)(?:/([^/]+)(?:/([^/]+)(?:/([^/]+))?)?)?)?/?$`)

// RoundTrip implements http.RoundTripper.
func (g *Guard) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.Method == http.MethodGet || request.Method == http.MethodHead || request.URL.Query().Has("dryRun") {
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
	target := namespaced.FindStringSubmatch(request.URL.Path)
	reason, err := g.inspect(request, target, body)
	if err != nil {
		return nil, err
	}
	if reason != "" {
		g.Blocked(reason)
		return nil, fmt.Errorf("%w: %s", ErrBlocked, reason)
	}
	response, err := g.Next.RoundTrip(withBody(request, body))
	if err == nil && target != nil && target[2] == "services" {
		switch {
		case response.StatusCode == http.StatusCreated:
			g.services.Add(1)
		case response.StatusCode == http.StatusOK && request.Method == http.MethodDelete:
			g.services.Add(-1)
		}
	}
	return response, err
}

// inspect returns the reason to block a write, or "".
func (g *Guard) inspect(request *http.Request, target []string, body []byte) (string, error) {
	if target == nil || target[1] != "" && !g.Owns(target[1]) {
		return g.confirm(request, body, nil, "it changes an object outside its own namespaces")
	}
	resource, subresource := target[2], target[4]
	var object runtime.Object
	switch {
	case request.Method == http.MethodDelete, resource == "", resource == "pods" && request.Method == http.MethodPatch && subresource == "":
		return "", nil
	case resource == "services" && request.Method == http.MethodPost && g.services.Load() >= maxServices:
		return fmt.Sprintf("it creates more than %d Services", maxServices), nil
	case resource == "services":
		object = &corev1.Service{}
	case resource == "endpointslices":
		object = &discoveryv1.EndpointSlice{}
	case resource == "endpoints":
		object = &corev1.Endpoints{}
	default:
		return "it writes " + resource + " directly", nil
	}
	// A merge patch decodes as a partial object. The outcome of anything else is known only from a dry run.
	sent := object.DeepCopyObject()
	reason := g.inspectObject(request.Header.Get("Content-Type"), body, sent)
	if svc, ok := sent.(*corev1.Service); ok && g.NodePorts != nil {
		if unsafe := g.NodePorts.request(svc, request.Method == http.MethodPost); unsafe != "" {
			return unsafe, nil
		}
		if request.Method != http.MethodPost { // only the server knows whether it would allocate a port
			reason = cmp.Or(reason, shadows)
		}
	}
	if reason == "" {
		return "", nil
	}
	return g.confirm(request, body, object, reason)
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
	if what := Of(into, g.Primary); what != "" {
		return "it stores " + what
	}
	return ""
}

// confirm sends a suspicious write as a dry run. The suspicion is dropped if the server rejects the write, or if
// result is not nil and the object that the server would store is ordinary.
func (g *Guard) confirm(request *http.Request, body []byte, result runtime.Object, suspicion string) (string, error) {
	// The server ignores the query of a DELETE that has options in its body, so that would not be a dry run.
	if !g.DryRun || request.Method == http.MethodDelete {
		return suspicion, nil
	}
	dry := withBody(request, body)
	query := dry.URL.Query()
	query.Set("dryRun", metav1.DryRunAll)
	dry.URL.RawQuery = query.Encode()
	dry.Header.Set("Accept", runtime.ContentTypeJSON)
	response, err := g.Next.RoundTrip(dry)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	stored, err := io.ReadAll(response.Body)
	switch code := response.StatusCode; {
	case err != nil:
		return "", err
	case code == http.StatusTooManyRequests, code > http.StatusInternalServerError, candidate.TimeoutInside(code, string(stored)):
		return "", fmt.Errorf("dry run before the request: status %d", code)
	case code == http.StatusInternalServerError && g.NodePorts != nil: // a dry run can find no free port where the request would
		return suspicion, nil
	case code >= http.StatusBadRequest:
		return "", nil
	case result == nil:
		return suspicion, nil
	}
	reason := g.inspectObject(runtime.ContentTypeJSON, stored, result)
	if svc, ok := result.(*corev1.Service); ok && g.NodePorts != nil {
		reason = cmp.Or(reason, g.NodePorts.result(svc))
	}
	return reason, nil
}

func withBody(request *http.Request, body []byte) *http.Request {
	clone := request.Clone(request.Context())
	if len(body) > 0 {
		clone.Body = io.NopCloser(bytes.NewReader(body))
	}
	return clone
}
