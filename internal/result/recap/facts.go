package recap

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

func (s *trackedService) settings() bug.Settings {
	when := bug.SettingsOf(&s.Service)
	when.Flag("deleted", s.deleted)
	when.Flag("recreated", s.recreated)
	when.Flag("updated", s.updated)
	when.Flag("endpointsChanged", s.endpointsChanged)
	return when
}

// Shared returns the settings that all the check's Services share, reduced by Settings.Essential. It is for assertions about no particular Service.
func (c *Cluster) Shared() bug.Settings {
	var all []bug.Settings
	for _, s := range c.services {
		if s.Name != "" {
			all = append(all, bug.SettingsOf(&s.Service))
		}
	}
	return bug.Common(all...).Essential()
}

// Named returns the settings of the Service that a DNS name belongs to.
func (c *Cluster) Named(name string) bug.Settings {
	labels := strings.Split(strings.ToLower(name), ".")
	if i := slices.Index(labels, "svc"); i >= 2 {
		return c.serviceNamed(labels[i-1], labels[i-2]).settings()
	}
	return ""
}

// Route describes the path of a probe to the endpoints of its Service.
type Route struct {
	bug.Facts
	cluster   *Cluster
	endpoints []endpoint
	// endpointsByPod groups the endpoints by the Pod that has their address.
	endpointsByPod map[candidate.PodName][]endpoint
	// previousEndpoints lists the endpoints of the Service that owned the probed address before an update took the address away.
	previousEndpoints []endpoint
	// node is the node whose proxy handles the probe. isNodeLocal is set if a traffic policy keeps the probe on that node.
	node        string
	isNodeLocal bool
}

// Route finds the Service that probe p targets, and returns the route from the client to that Service's endpoints.
func (c *Cluster) Route(p *candidate.Probe, from, to verdict.Place) *Route {
	r := &Route{Facts: bug.Facts{From: from.Kind, To: verdict.Destinations[to.Kind]}, cluster: c, node: cmp.Or(to.Node, from.Node)}
	o := c.ownerOf(p.To, p.Protocol, to.Kind)
	if o.trackedService != nil {
		r.To, r.When = o.addressKind, o.settings()
	}
	if o.trackedService != nil && !o.deleted {
		r.addEndpoints(o.trackedService, p)
	}
	if was := o.previous; was != nil && !was.deleted && !was.recreated {
		r.previousEndpoints, _ = c.endpointsOf(was, p.To.Addr())
		r.When.Flag("updated", true)
	}
	r.When.Set("protocol", string(p.Protocol))
	r.When.Flag("ipFamily", p.To.Addr().Is6())
	r.When.Flag("connection", p.Connection != "" || p.SourcePort != 0)
	return r
}

func (r *Route) addEndpoints(s *trackedService, p *candidate.Probe) {
	var lists int
	r.endpoints, lists = r.cluster.endpointsOf(s, p.To.Addr())
	policy := "externalTrafficPolicy"
	if r.To == "clusterIP" {
		policy = "internalTrafficPolicy"
	}
	r.isNodeLocal = r.When.Get(policy) == "Local" && r.node != ""
	some := func(is func(e endpoint) bool) bool { return slices.ContainsFunc(r.endpoints, is) }
	r.When.Flag("endpointSlices", lists > 1)
	r.When.Flag("endpoints", !some(func(e endpoint) bool { return !e.Unready }))
	r.When.Flag("localEndpoints", r.isNodeLocal && !some(func(e endpoint) bool { return !e.Unready && e.Node == r.node }))
	r.When.Flag("unreadyEndpoints", some(func(e endpoint) bool { return e.Unready }))
	r.When.Flag("terminatingEndpoints", some(func(e endpoint) bool { return e.terminating }))
	r.When.Flag("hints", some(func(e endpoint) bool { return e.hasHints }) || s.Spec.TrafficDistribution != nil && len(s.Spec.Selector) > 0)
	r.endpointsByPod = map[candidate.PodName][]endpoint{}
	for name, pod := range r.cluster.pods {
		if listings := r.cluster.endpointsOfPod(r.endpoints, name); len(listings) > 0 {
			r.endpointsByPod[name] = listings
			r.When.Flag("hairpin", name == p.From.Pod)
			r.When.Flag("hostNetwork", pod.HostNetwork)
		}
	}
}

func (c *Cluster) endpointsOfPod(endpoints []endpoint, name candidate.PodName) (all []endpoint) {
	pod := c.pods[name]
	for _, e := range endpoints {
		if pod != nil && slices.ContainsFunc(e.Addresses, func(a netip.Addr) bool { return slices.Contains(pod.Addresses, a) }) {
			all = append(all, e)
		}
	}
	return all
}

// whyIneligible returns the strongest reason why the Pod should not get this traffic, such as bug.UnreadyEndpoint, or "" if the Pod is a usable endpoint.
func (r *Route) whyIneligible(pod candidate.PodName) string {
	listings := r.endpointsByPod[pod]
	none := func(is func(e endpoint) bool) bool { return !slices.ContainsFunc(listings, is) }
	switch {
	case len(listings) == 0:
		return bug.NonEndpoint
	case none(func(e endpoint) bool { return !e.Unready }):
		return bug.UnreadyEndpoint
	case r.isNodeLocal && (r.From == verdict.FromExternal || r.To == "clusterIP" || r.To == "nodePort") && none(func(e endpoint) bool { return e.Node == r.node }):
		return bug.RemoteEndpoint
	case none(func(e endpoint) bool { return !e.terminating }):
		return bug.TerminatingEndpoint
	}
	return ""
}

// RequestFacts describes a request that got a wrong response, for matching known deviations. field is the API field at fault, and may be empty.
func RequestFacts(r *history.Request, field string) bug.Facts {
	r.Decode()
	f := bug.Facts{Request: verbByMethod[r.Method], Field: FieldName(field)}
	if strings.HasPrefix(r.ContentType, "application/apply-patch") {
		f.Request = "apply"
	}
	data := r.Body
	if r.Accepted() && r.Method != http.MethodPost {
		data = r.Response // the request may be a patch, so take the whole Service from the response
	}
	var svc corev1.Service
	_ = json.Unmarshal(data, &svc) // a body that is not a Service has no settings
	path, query, _ := strings.Cut(r.Target, "?")
	f.When = bug.SettingsOf(&svc)
	f.When.Flag("subresource", strings.HasSuffix(path, "/status"))
	f.When.Flag("dryRun", strings.Contains(query, "dryRun="))
	var value any
	_ = decodeJSON(r.Body, &value) // a body that is not JSON has no value
	for part := range strings.FieldsFuncSeq(field, func(r rune) bool { return strings.ContainsRune(".[]", r) }) {
		object, _ := value.(map[string]any)
		list, _ := value.([]any)
		value = object[part]
		if i, err := strconv.Atoi(part); err == nil && i >= 0 && i < len(list) {
			value = list[i]
		}
	}
	if object, _ := value.(map[string]any); field == "" {
		if unusual := unusualNumbers("", object["spec"]); len(unusual) <= 2 {
			f.Value = strings.Join(unusual, " ")
		}
	} else if value != nil {
		f.Value = StableValue(value)
	}
	return f
}

// unusualNumbers lists the numbers in a Service spec, as in "port=65536", without node ports and the usual values of port and targetPort. They identify a bug
// if the field at fault is unknown.
func unusualNumbers(name string, value any) (all []string) {
	switch v := value.(type) {
	case map[string]any:
		for _, key := range sortedKeys(v) {
			all = append(all, unusualNumbers(key, v[key])...)
		}
	case []any:
		for _, item := range v {
			all = append(all, unusualNumbers(name, item)...)
		}
	case json.Number:
		if pair := name + "=" + v.String(); pair != "port=80" && pair != "targetPort=80" && pair != "targetPort=0" && !strings.HasSuffix(name, "odePort") {
			all = append(all, pair)
		}
	}
	return all
}

var (
	listIndexPattern   = regexp.MustCompile(`\[[^]]*\]`)
	simpleValuePattern = regexp.MustCompile(`^[\w./-]{1,32}$`)
)

// FieldName returns the path of a field without its list indexes.
func FieldName(path string) string { return listIndexPattern.ReplaceAllString(path, "") }

// StableValue formats a short scalar value. It returns "" for a long one, or one that may differ between runs, such as an allocated address.
func StableValue(value any) string {
	if text := fmt.Sprint(value); simpleValuePattern.MatchString(text) && verdict.Mask(text) == text {
		return text
	}
	return ""
}
