package recap

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Request is an API request with its response. If Action is set, it is instead some other step of the check, which Action describes.
type Request struct {
	Method, Target, ContentType string
	Body, Response              []byte
	Code                        int
	Concurrent                  bool
	Action                      string
}

var (
	resourcePathPattern = regexp.MustCompile(`^/(?:api|apis/[^/]+)/[^/]+(?:/namespaces/([^/]+))?/([^/]+)(?:/([^/]+))?(?:/(.+))?/?$`)
	kindByResource      = map[string]string{
		"services": "Service", "endpointslices": "EndpointSlice", "endpoints": "Endpoints", "servicecidrs": "ServiceCIDR", "ipaddresses": "IPAddress",
		"resourcequotas": "ResourceQuota", "pods": "Pod", "nodes": "Node", "namespaces": "Namespace",
	}
)

// Object returns the object that the request is about. kind is empty if the path is not an API resource.
func (r *Request) Object() (kind, namespace, name string) {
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

// Accepted reports whether the request succeeded.
func (r *Request) Accepted() bool { return r.Code/100 == 2 }

// allocatedValuePattern matches an address or a node port in JSON.
var allocatedValuePattern = regexp.MustCompile(`"[0-9a-f]*[.:][0-9a-f.:]+"|[nN]odePort":[0-9]+`)

// isRelatedTo reports whether r can affect the later request. That holds for any step that is not a request (Action), and for a successful request that has the
// same object name, is not about a Service, or returned an address or node port that the later request or its response mentions.
func (r *Request) isRelatedTo(later *Request) bool {
	kind, _, name := r.Object()
	_, _, laterName := later.Object()
	return name == laterName && r.Accepted() || r.Action != "" || r.Accepted() && (kind != "Service" ||
		slices.ContainsFunc(allocatedValuePattern.FindAll(r.Response, -1), func(value []byte) bool {
			return strings.Contains(string(later.Body)+string(later.Response), string(value))
		}))
}

// Steps describes the last writes of an API check, and collapses repeats. It omits requests that are unrelated to the last one, unless
// keepUnrelated is set. lastIsWrong means that the last request failed the check, and hasGaps that some requests were not recorded.
func Steps(requests []Request, lastIsWrong, keepUnrelated, hasGaps bool) *verdict.Context {
	var steps []string
	stored := map[string]settings{}
	shape, repeats := "", 0
	for i := range requests {
		r, last := &requests[i], i == len(requests)-1
		kind, _, name := r.Object()
		was := stored[kind+name]
		if r.Accepted() && name != "" {
			stored[kind+name] = settingsOf(r.Response)
		}
		if wrong := last && lastIsWrong; !wrong && (r.Method == http.MethodGet || !keepUnrelated && !r.isRelatedTo(&requests[len(requests)-1]) && !last) {
			continue
		}
		step := cmp.Or(r.Action, r.describe(was))
		if now := varyingNumberPattern.ReplaceAllString(strings.Replace(step, " ("+concurrentNote+")", "", 1), "") + fmt.Sprint(r.Code); now != shape || last && lastIsWrong {
			shape, repeats = now, 0
		}
		count := fmt.Sprint(repeats)
		if hasGaps && repeats > 50 {
			count = "hundreds"
		}
		repeats++
		switch {
		case repeats <= 2:
			steps = append(steps, step)
		default:
			steps[len(steps)-1] = count + " more like it; the last: " + r.describeResponse()
		}
	}
	return contextWithLastSteps(steps)
}

// varyingNumberPattern matches the numbers and addresses in which the requests of a loop differ.
var varyingNumberPattern = regexp.MustCompile(`[0-9a-f]*:[0-9a-f:]+|[0-9]+`)

// ignoredByProxyLabel is the label that makes proxies ignore Services created only to use up IPs or node ports.
const ignoredByProxyLabel = "{service.kubernetes.io/service-proxy-name: service-conformance-none}"

const concurrentNote = "concurrently"

var verbByMethod = map[string]string{http.MethodPost: "create", http.MethodPut: "update", http.MethodPatch: "patch", http.MethodDelete: "delete", http.MethodGet: "get"}

// describe says what the request asks for, and how the server responded. oldSettings are the object's settings before the request.
func (r *Request) describe(oldSettings settings) string {
	kind, _, name := r.Object()
	path, query, _ := strings.Cut(r.Target, "?")
	if kind == "" {
		return r.Method + " " + r.Target + ": " + r.describeResponse()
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
	return text + " → " + r.describeResponse()
}

// describeResponse describes the status of the response and, for a create, the cluster IPs and up to two node ports that the server chose.
func (r *Request) describeResponse() string {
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
