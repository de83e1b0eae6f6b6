package recap

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

var (
	resourcePathPattern = regexp.MustCompile(`^/(?:api|apis/[^/]+)/[^/]+(?:/namespaces/([^/]+))?/([^/]+)(?:/([^/]+))?(?:/(.+))?/?$`)
	kindByResource      = map[string]string{
		"services": "Service", "endpointslices": "EndpointSlice", "endpoints": "Endpoints", "servicecidrs": "ServiceCIDR", "ipaddresses": "IPAddress",
		"resourcequotas": "ResourceQuota", "pods": "Pod", "nodes": "Node", "namespaces": "Namespace",
	}
)

// objectOf returns the object that the request is about. kind is empty if the path is not an API resource.
func objectOf(r *history.Request) (kind, namespace, name string) {
	path, _, _ := strings.Cut(r.Target, "?")
	m := resourcePathPattern.FindStringSubmatch(path)
	if m == nil {
		return "", "", ""
	}
	for _, data := range [][]byte{r.Response, r.Body} {
		var object struct{ Metadata struct{ Name string } }
		if m[3] == "" && json.Unmarshal(data, &object) == nil {
			m[3] = object.Metadata.Name
		}
	}
	return cmp.Or(kindByResource[m[2]], m[2]), m[1], m[3]
}

// allocatedValuePattern matches an address or a node port in JSON.
var allocatedValuePattern = regexp.MustCompile(`"[0-9a-f]*[.:][0-9a-f.:]+"|[nN]odePort":[0-9]+`)

// canAffect reports whether r can affect the later request. That holds for a successful request that has the same object name, is not
// about a Service, or returned an address or node port that the later request or its response mentions.
func canAffect(r, later *history.Request) bool {
	kind, _, name := objectOf(r)
	_, _, laterName := objectOf(later)
	return r.Accepted() && (name == laterName || kind != "Service" ||
		slices.ContainsFunc(allocatedValuePattern.FindAll(r.Response, -1), func(value []byte) bool {
			return bytes.Contains(later.Body, value) || bytes.Contains(later.Response, value)
		}))
}

// API describes the last writes of an API check, up to the wrong response of the failure o. It omits requests that are unrelated to
// the last one, unless o is about allocation. For such a failure it also gives the relevant range of the cluster.
func API(h history.History, o *verdict.Outcome, serviceCIDRs []string, nodePorts string) *verdict.Context {
	wrong := wrongRequest(h, o.Evidence)
	if len(o.Observations) > 0 {
		c := &o.Observations[0]
		isObserved := func(r *history.Request) bool {
			return r != nil && r.String() == c.Request && r.Code == c.Observed.Status
		}
		if !isObserved(wrong) { // the check may have sent more requests after this failure
			wrong = cmp.Or(lastOf(h.Requests(), isObserved), wrong)
		}
	}
	h = h.UpTo(wrong)
	allocation := strings.HasPrefix(string(o.Requirement), "alloc-")
	c := contextWithLastSteps(describeSteps(h, wrong, allocation))
	addsRange := func(r *history.Request) bool {
		return r.Method == http.MethodPost && strings.HasSuffix(r.Target, "/servicecidrs")
	}
	switch {
	case !allocation || slices.ContainsFunc(h.Requests(), addsRange):
	case nodePorts != "" && strings.Contains(string(o.Requirement), "node-port"):
		c.NodePorts = nodePorts
	default:
		c.ServiceCIDRs = serviceCIDRs
	}
	return c
}

// describeSteps describes the writes and actions of h and the wrong request, which may be nil, and collapses repeats.
func describeSteps(h history.History, wrong *history.Request, keepUnrelated bool) (steps []string) {
	last := &history.Request{}
	if requests := h.Requests(); len(requests) > 0 {
		last = requests[len(requests)-1]
	}
	stored := map[string]settings{}
	shape, repeats := "", 0
	for _, e := range h.Steps() {
		if action, ok := e.What.(history.Action); ok {
			steps, shape = append(steps, string(action)), ""
		}
		r, ok := e.What.(*history.Request)
		if !ok || r.CreatesNamespace() {
			continue
		}
		kind, _, name := objectOf(r)
		was := stored[kind+name]
		if r.Accepted() && name != "" {
			stored[kind+name] = settingsOf(r.Response)
		}
		if r != wrong && (r.Method == http.MethodGet || !keepUnrelated && r != last && !canAffect(r, last)) {
			continue
		}
		step := describe(r, was)
		now := varyingNumberPattern.ReplaceAllString(strings.Replace(step, " ("+concurrentNote+")", "", 1), "") + fmt.Sprint(r.Code)
		if now != shape || r == wrong {
			shape, repeats = now, 0
		}
		count := fmt.Sprint(repeats)
		if h.Forgotten > 0 && repeats > 50 {
			count = "hundreds"
		}
		if repeats++; repeats <= 2 {
			steps = append(steps, step)
		} else {
			steps[len(steps)-1] = count + " more like it; the last: " + describeResponse(r)
		}
	}
	return steps
}

// varyingNumberPattern matches the numbers and addresses in which the requests of a loop differ.
var varyingNumberPattern = regexp.MustCompile(`[0-9a-f]*:[0-9a-f:]+|[0-9]+`)

// ignoredByProxyLabel is the label that makes proxies ignore Services created only to use up IPs or node ports.
const ignoredByProxyLabel = "{service.kubernetes.io/service-proxy-name: service-conformance-none}"

const concurrentNote = "concurrently"

var verbByMethod = map[string]string{http.MethodPost: "create", http.MethodPut: "update", http.MethodPatch: "patch", http.MethodDelete: "delete", http.MethodGet: "get"}

// describe says what the request asks for, and how the server responded. oldSettings are the object's settings before the request.
func describe(r *history.Request, oldSettings settings) string {
	kind, _, name := objectOf(r)
	path, query, _ := strings.Cut(r.Target, "?")
	if kind == "" {
		return r.Method + " " + r.Target + ": " + describeResponse(r)
	}
	text := strings.TrimSpace(cmp.Or(verbByMethod[r.Method], r.Method) + " " + kind + " " + name)
	if len(name) > maxStringLength {
		text = fmt.Sprintf("%s %s with a name of %d characters", verbByMethod[r.Method], kind, len(name))
	}
	var how []string
	if subresource := resourcePathPattern.FindStringSubmatch(path)[4]; subresource != "" {
		how = append(how, "subresource "+subresource)
	}
	query, _ = url.QueryUnescape(query)
	if query != "" {
		how = append(how, query)
	}
	if r.Method == http.MethodPatch && r.ContentType != "application/merge-patch+json" {
		how = append(how, r.ContentType)
	}
	if r.Concurrent {
		how = append(how, concurrentNote)
	}
	if len(how) > 0 {
		text += joinWithPrefix(" (", how) + ")"
	}
	sent := settingsOf(r.Body)
	if r.Method == http.MethodPost {
		usual := settings{"selector": "{app: " + name + "}", "ports": "[{port: 80}]", "labels": ignoredByProxyLabel}
		maps.DeleteFunc(sent, func(key, value string) bool { return usual[key] == value })
	}
	var other any
	switch {
	case sent != nil && r.Method == http.MethodPut && oldSettings != nil:
		text += joinWithPrefix(" to ", sent.changesSince(oldSettings))
	case len(sent) == 0 && sent != nil && r.Method == http.MethodPost && kind == "Service":
		text += " with default settings"
	case sent != nil:
		text += joinWithPrefix(" with ", sent.list(true))
	case decodeJSON(r.Body, &other) == nil:
		text += " with " + flowYAML(other)
	case len(r.Body) > 0:
		text += " with a body of type " + r.ContentType
	}
	return text + " → " + describeResponse(r)
}

// describeResponse describes the status of the response and, for a create, the cluster IPs and up to two node ports that the server chose.
func describeResponse(r *history.Request) string {
	if r.Code == 0 {
		return "no response"
	}
	text := fmt.Sprint(r.Code, " ", http.StatusText(r.Code))
	if r.Method == http.MethodDelete || !r.Accepted() {
		return text
	}
	got, sent := settingsOf(r.Response), string(r.Body)
	var allocated []string
	if ip := got["clusterIP"]; ip != "" && r.Method == http.MethodPost && !strings.Contains(sent, `"clusterIP`) {
		allocated = append(allocated, "cluster IP "+strings.Trim(cmp.Or(got["clusterIPs"], ip), "[]"))
	}
	for _, m := range nodePortPattern.FindAllStringSubmatch(got["ports"], 2) {
		if r.Method == http.MethodPost && !strings.Contains(sent, m[1]) {
			allocated = append(allocated, "node port "+m[1])
		}
	}
	return text + joinWithPrefix(", ", allocated)
}

var nodePortPattern = regexp.MustCompile(`nodePort: ([0-9]+)`)
