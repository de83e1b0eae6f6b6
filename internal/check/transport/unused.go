package transport

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"regexp"
	"slices"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/model/hazard"
)

// Unused is a transport that chooses the node ports and cluster IPs that a write leaves to the API server. The server would soon hand out
// what another check has given up, and a proxy that has leaked it would then fail a check that has nothing to do with that bug.
// To the check, the values look dynamically allocated. If the server rejects them, the write is sent as it was.
type Unused struct {
	Next http.RoundTripper
	// NodePort returns a node port that the run has not used.
	NodePort func() int32
	// ClusterIP returns such a cluster IP, or "" if the Service CIDR is unknown. The empty family is the primary one.
	ClusterIP func(corev1.IPFamily) string
}

var (
	servicePathPattern = regexp.MustCompile(`/api/v1/namespaces/[^/]+/services(/[^/]+)?$`)
	// allocatingFieldPattern matches the fields by which a patch can make a Service need further node ports.
	allocatingFieldPattern = regexp.MustCompile(`"(type|ports|externalTrafficPolicy|allocateLoadBalancerNodePorts)"`)
)

// unusedAttempts is how many choices are tried, because a Service from outside the run can have the first.
const unusedAttempts = 2

// RoundTrip implements http.RoundTripper.
func (u Unused) RoundTrip(request *http.Request) (*http.Response, error) {
	patches := request.Header.Get("Content-Type") == string(types.MergePatchType)
	if request.Body == nil || request.Method != http.MethodPost && !patches || !servicePathPattern.MatchString(request.URL.Path) {
		return u.Next.RoundTrip(request)
	}
	body, err := io.ReadAll(request.Body)
	if err = errors.Join(err, request.Body.Close()); err != nil {
		return nil, err
	}
	complete, contentType := u.completeCreate, runtime.ContentTypeJSON
	if patches {
		complete, contentType = func(patch []byte) []byte { return u.completePatch(request, patch) }, string(types.MergePatchType)
	}
	for range unusedAttempts {
		completed := complete(body)
		if completed == nil {
			break
		}
		attempt := withBody(request, completed)
		attempt.Header.Set("Content-Type", contentType)
		response, err := u.Next.RoundTrip(attempt)
		if err != nil || response.StatusCode/100 != 4 || response.StatusCode == http.StatusTooManyRequests {
			return response, err
		}
		_ = response.Body.Close() // the check sees only the response to its own request
	}
	return u.Next.RoundTrip(withBody(request, body))
}

func withBody(request *http.Request, body []byte) *http.Request {
	request = request.Clone(request.Context())
	request.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
	request.Body, request.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	return request
}

// completeCreate returns the Service in body with its cluster IPs and node ports, or nil if it needs none.
func (u Unused) completeCreate(body []byte) []byte {
	var svc corev1.Service
	if json.Unmarshal(apiclient.ProtobufToJSON(body), &svc) != nil || svc.Spec.Type == corev1.ServiceTypeExternalName {
		return nil
	}
	choseIPs, unset := u.chooseClusterIPs(&svc.Spec), hazard.DynamicNodePorts(&svc)
	if !choseIPs && len(unset) == 0 {
		return nil
	}
	// As in kube-apiserver, ports with one number get one node port (initNodePorts in pkg/registry/core/service/storage/alloc.go, v1.37.1).
	byNumber := map[int32]int32{}
	for _, p := range svc.Spec.Ports {
		byNumber[p.Port] = cmp.Or(byNumber[p.Port], p.NodePort)
	}
	for i := range svc.Spec.Ports {
		if p := &svc.Spec.Ports[i]; slices.Contains(unset, &p.NodePort) {
			if byNumber[p.Port] == 0 {
				byNumber[p.Port] = u.NodePort()
			}
			p.NodePort = byNumber[p.Port]
		}
	}
	for _, field := range hazard.DynamicNodePorts(&svc) {
		*field = u.NodePort()
	}
	completed, _ := json.Marshal(&svc) // API objects always encode
	return completed
}

func (u Unused) chooseClusterIPs(spec *corev1.ServiceSpec) bool {
	if spec.ClusterIP != "" || len(spec.ClusterIPs) > 0 {
		return false
	}
	families := spec.IPFamilies
	if len(families) == 0 {
		families = []corev1.IPFamily{""}
	}
	var ips []string
	for _, family := range families {
		ips = append(ips, u.ClusterIP(family))
	}
	if slices.Contains(ips, "") {
		return false
	}
	spec.ClusterIP, spec.ClusterIPs = ips[0], ips
	return true
}

// completePatch returns the merge patch with the node ports that the patched Service would be allocated, or nil if there are none.
func (u Unused) completePatch(request *http.Request, patch []byte) []byte {
	if !allocatingFieldPattern.Match(patch) {
		return nil
	}
	var before, after corev1.Service
	stored := u.read(request)
	patched, err := jsonpatch.MergePatch(stored, patch)
	if err != nil || json.Unmarshal(stored, &before) != nil || json.Unmarshal(patched, &after) != nil {
		return nil
	}
	unset := slices.DeleteFunc(hazard.DynamicNodePorts(&after), func(field *int32) bool { return isKept(&before.Spec, &after.Spec, field) })
	if len(unset) == 0 {
		return nil
	}
	for _, field := range unset {
		*field = u.NodePort()
	}
	fields := map[string]any{"ports": after.Spec.Ports}
	if after.Spec.HealthCheckNodePort != 0 {
		fields["healthCheckNodePort"] = after.Spec.HealthCheckNodePort
	}
	addition, _ := json.Marshal(map[string]any{"spec": fields})  // API objects always encode
	completed, _ := jsonpatch.MergeMergePatches(patch, addition) // both have just been parsed or encoded
	return completed
}

// isKept reports whether an update leaves out a node port that the Service has, in which case the server keeps it.
func isKept(before, after *corev1.ServiceSpec, field *int32) bool {
	for i := range after.Ports {
		if p := &after.Ports[i]; field == &p.NodePort {
			return slices.ContainsFunc(before.Ports, func(old corev1.ServicePort) bool { return old.Name == p.Name && old.NodePort != 0 })
		}
	}
	return before.HealthCheckNodePort != 0
}

// read returns the JSON of the object that a request addresses, or nil.
func (u Unused) read(request *http.Request) []byte {
	get := request.Clone(request.Context())
	get.Method, get.Body, get.GetBody, get.ContentLength, get.URL.RawQuery = http.MethodGet, nil, nil, 0, ""
	get.Header.Del("Content-Type")
	get.Header.Set("Accept", runtime.ContentTypeJSON)
	response, err := u.Next.RoundTrip(get)
	if err != nil {
		return nil
	}
	body, err := io.ReadAll(response.Body)
	if errors.Join(err, response.Body.Close()) != nil || response.StatusCode != http.StatusOK {
		return nil
	}
	return body
}
