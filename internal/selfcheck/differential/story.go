package differential

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/url"
	"strings"
)

// Story is a generated sequence of API requests that runs in a new namespace. To avoid collisions between sequences, its cluster-scoped objects are
// named after that namespace, or after a static address that is reserved for it.
type Story struct {
	Steps []Request `json:"steps"`
}

// Request is one step of a generated sequence. Its strings may contain placeholders. {namespace} is the sequence's
// namespace. {address N}, {port N} and {range N} are a static address, a node port and a subrange of the Service CIDR that
// no concurrent sequence uses. {version NAME} and {uid NAME} come from the server's latest response for the named object. {since
// NAME} is like {version NAME}, for starting a watch.
type Request struct {
	// Request is a method and a path with its query.
	Request string `json:"request"`
	// Type is the Content-Type of the body, and Accept the Accept header.
	Type   string `json:"type,omitempty"`
	Accept string `json:"accept,omitempty"`
	Body   string `json:"body,omitempty"`
}

// maxStepsPerSequence is the maximum length of a generated sequence.
const maxStepsPerSequence = 24

// The number of static addresses, node ports and subranges that are reserved for each sequence.
const addressesPerSlot, nodePortsPerSlot, subrangesPerSlot = 6, 4, 3

type generator struct{ *rand.Rand }

// RandomStory generates a sequence of API requests.
func RandomStory(r *rand.Rand) (s Story) {
	t := generator{r}
	for range maxStepsPerSequence {
		r := t.randomRequest()
		s.Steps = append(s.Steps, r)
		if strings.Contains(r.Body, "Foreground") || strings.Contains(r.Body, "Orphan") {
			break // end the sequence: the garbage collector would act next, but only one of the two servers runs it
		}
		if strings.HasPrefix(r.Request, "DELETE ") && strings.Contains(r.Request, "/servicecidrs") {
			break // end the sequence, because Kubernetes takes ten seconds to finalize a deleted ServiceCIDR
		}
	}
	return s
}

func (t generator) oneIn(n int) bool { return t.IntN(n) == 0 }

func pick[T any](t generator, from ...T) T { return from[t.IntN(len(from))] }

// randomObjectName picks one of only three object names, so that requests often hit the same objects.
func (t generator) randomObjectName() string { return pick(t, "a", "a", "b", "b", "c") }

const (
	jsonType            = "application/json"
	yamlType            = "application/yaml"
	mergePatch          = "application/merge-patch+json"
	strategicMergePatch = "application/strategic-merge-patch+json"
	jsonPatch           = "application/json-patch+json"
	applyPatch          = "application/apply-patch+yaml"
	protobufType        = "application/vnd.kubernetes.protobuf"
	tableType           = "application/json;as=Table;v=v1;g=meta.k8s.io"
	metadataType        = "application/json;as=PartialObjectMetadata;v=v1;g=meta.k8s.io"
	metadataListType    = "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io"
)

// resourceKind describes a resource that requests are generated for.
type resourceKind struct {
	// weight is the relative frequency of the kind. RandomStory never picks a kind with weight 0.
	weight                 int
	path, apiVersion, name string
	hasStatus              bool
	// randomName generates a name for an object of this kind, and randomObject generates the object.
	randomName   func(t generator) string
	randomObject func(t generator, name string) map[string]any
}

const cidrsPath, ipAddressesPath = "/apis/networking.k8s.io/v1/servicecidrs", "/apis/networking.k8s.io/v1/ipaddresses"

var resourceKinds = []resourceKind{
	{8, "/api/v1/namespaces/{namespace}/services", "v1", "Service", true, generator.randomObjectName, generator.randomService},
	{2, "/apis/discovery.k8s.io/v1/namespaces/{namespace}/endpointslices", "discovery.k8s.io/v1", "EndpointSlice", false, generator.randomObjectName, generator.randomEndpointSlice},
	{2, "/api/v1/namespaces/{namespace}/endpoints", "v1", "Endpoints", false, generator.randomObjectName, generator.randomEndpoints},
	{1, cidrsPath, "networking.k8s.io/v1", "ServiceCIDR", false, func(t generator) string { return "{namespace}-" + t.randomObjectName() }, generator.randomServiceCIDR},
	{2, ipAddressesPath, "networking.k8s.io/v1", "IPAddress", false, generator.randomAddressPlaceholder, generator.randomIPAddress},
}

// isClusterScoped reports whether objects of this kind have no namespace, and so are visible to other sequences.
func (k *resourceKind) isClusterScoped() bool { return !strings.Contains(k.path, "{namespace}") }

func (t generator) randomKind() *resourceKind {
	sum := 0
	for i := range resourceKinds {
		sum += resourceKinds[i].weight
	}
	n := t.IntN(sum)
	for i := range resourceKinds {
		n -= resourceKinds[i].weight
		if n < 0 {
			return &resourceKinds[i]
		}
	}
	panic("unreachable: n is below the sum")
}

// randomRequest generates a random request. A request without an Accept header is sometimes changed to ask for protobuf.
func (t generator) randomRequest() Request {
	r := t.randomBaseRequest()
	if r.Accept == "" && t.oneIn(12) {
		r.Accept = protobufType
	}
	return r
}

func (t generator) randomBaseRequest() Request {
	k := t.randomKind()
	name := k.randomName(t)
	query := url.Values{}
	if t.oneIn(10) {
		query.Set("dryRun", pick(t, "All", "All", "All", "Some"))
	}
	if t.oneIn(8) {
		query.Set("fieldValidation", pick(t, "Strict", "Warn", "Ignore", "Strange"))
	}
	object := k.randomObject(t, name)
	object["apiVersion"], object["kind"] = k.apiVersion, k.name
	if k.isClusterScoped() && !t.oneIn(20) {
		object["metadata"].(map[string]any)["labels"] = map[string]any{"story": "{namespace}"}
	}
	path := k.path + "/" + name
	switch n := t.IntN(100); {
	case n < 30:
		t.addMetadata(object, true)
		return t.withBody(Request{Request: "POST " + withQuery(k.path, query)}, object)
	case n < 42:
		t.addMetadata(object, false)
		if k.hasStatus && t.oneIn(6) {
			path += "/status"
		}
		return t.withBody(Request{Request: "PUT " + withQuery(path, query)}, object)
	case n < 70:
		if k.hasStatus && t.oneIn(8) {
			path += "/status"
		}
		return t.randomPatch(path, query, object)
	case n < 80:
		return t.deleteRequest(path)
	case n < 82:
		query = url.Values{}
		if t.oneIn(2) {
			query.Set("labelSelector", pick(t, "k=v", "k!=v", "k in (v,w)", "none"))
		}
		if t.oneIn(4) {
			query.Set("limit", "1")
		}
		t.scopeToSequence(k, query)
		return Request{Request: "DELETE " + withQuery(k.path, query)}
	case n < 90:
		return Request{Request: "GET " + path, Accept: pick(t, "", "", "", tableType, metadataType, protobufType)}
	case n < 91 && t.oneIn(2) && k.path != cidrsPath: // watch, except for ServiceCIDRs, whose controller would add events
		query = url.Values{"watch": {"true"}, "timeoutSeconds": {"1"}, "resourceVersion": {"{since " + name + "}"}}
		if t.oneIn(3) {
			query.Set("labelSelector", pick(t, "k=v", "k!=v", "!k"))
		}
		t.scopeToSequence(k, query)
		return Request{Request: "GET " + withQuery(k.path, query), Accept: jsonType}
	}
	query = url.Values{}
	for _, parameter := range []struct {
		name   string
		values []string
	}{
		{"labelSelector", []string{"k=v", "k!=v", "k in (v,w)", "!k", "k=="}},
		{"fieldSelector", []string{"metadata.name=a", "metadata.name!=a", "spec.clusterIP=None", "spec.type=NodePort", "metadata.none=x"}},
		{"limit", []string{"1", "2", "500"}}, {"resourceVersion", []string{"0"}},
	} {
		if t.oneIn(5) {
			query.Set(parameter.name, pick(t, parameter.values...))
		}
	}
	t.scopeToSequence(k, query)
	return Request{Request: "GET " + withQuery(k.path, query), Accept: pick(t, "", "", "", tableType, metadataListType, protobufType)}
}

// scopeToSequence restricts a collection request on a cluster-scoped kind to this sequence's objects.
func (t generator) scopeToSequence(k *resourceKind, query url.Values) {
	if !k.isClusterScoped() {
		return
	}
	selector := "story={namespace}"
	if given := query.Get("labelSelector"); given != "" {
		selector += "," + given
	}
	query.Set("labelSelector", selector)
}

// withQuery appends a query to a path, without escaping the placeholders.
func withQuery(path string, query url.Values) string {
	if len(query) == 0 {
		return path
	}
	return path + "?" + strings.NewReplacer("%7B", "{", "%7D", "}", "since+", "since ").Replace(query.Encode())
}

func (t generator) withBody(r Request, object map[string]any) Request {
	data, err := json.Marshal(object)
	if err != nil {
		panic(err) // plain values cannot fail to marshal
	}
	r.Body, r.Type = string(data), jsonType
	if t.oneIn(12) {
		r.Type = yamlType // the body can stay as it is, because JSON is a subset of YAML
	}
	return r
}

// addMetadata adds random labels, annotations and finalizers to object. Except for a create request, it may also set resourceVersion, uid or name.
func (t generator) addMetadata(object map[string]any, created bool) {
	m := object["metadata"].(map[string]any)
	name, _ := m["name"].(string)
	label := func(key, value string) {
		labels, _ := m["labels"].(map[string]any)
		if labels == nil {
			labels = map[string]any{}
			m["labels"] = labels
		}
		labels[key] = value
	}
	if t.oneIn(2) {
		label(pick(t, "k", "l"), pick(t, "v", "w", ""))
	}
	if t.oneIn(6) {
		m["annotations"] = map[string]any{"note": "n"}
	}
	if t.oneIn(20) {
		label("bad key!", "v")
	}
	if t.oneIn(12) {
		m["finalizers"] = []any{pick(t, "example.com/held", "bad")}
	}
	if created {
		return
	}
	switch t.IntN(4) {
	case 0:
		m["resourceVersion"] = fmt.Sprintf("{version %s}", name)
	case 1:
		if t.oneIn(4) {
			m["resourceVersion"] = "1"
		}
	}
	if t.oneIn(20) {
		m["uid"] = pick(t, fmt.Sprintf("{uid %s}", name), "11111111-1111-1111-1111-111111111111")
	}
	if t.oneIn(30) {
		m["name"] = "other"
	}
}

// randomPatch generates a patch of a random type, usually from some fields of the object.
func (t generator) randomPatch(path string, query url.Values, object map[string]any) Request {
	patchType := pick(t, mergePatch, mergePatch, strategicMergePatch, strategicMergePatch, jsonPatch, applyPatch, applyPatch)
	switch patchType {
	case applyPatch:
		if !t.oneIn(15) {
			query.Set("fieldManager", pick(t, "m", "m", "n"))
		}
		if t.oneIn(3) {
			query.Set("force", "true")
		}
		r := t.withBody(Request{Request: "PATCH " + withQuery(path, query)}, object)
		r.Type = patchType
		return r
	case jsonPatch:
		var ops []any
		for range 1 + t.IntN(2) {
			ops = append(ops, pick(t,
				map[string]any{"op": "replace", "path": "/spec/type", "value": pick(t, "ClusterIP", "NodePort", "LoadBalancer")},
				map[string]any{"op": "add", "path": "/metadata/labels", "value": map[string]any{"k": "v"}},
				map[string]any{"op": "remove", "path": "/spec/ports/0"},
				map[string]any{"op": "test", "path": "/metadata/name", "value": "a"},
				map[string]any{"op": "replace", "path": "/spec/ports/0/port", "value": pick[any](t, 81, 0, "x")},
				map[string]any{"op": "add", "path": "/spec/externalIPs", "value": []any{"192.0.2.9"}},
				map[string]any{"op": "remove", "path": "/spec/none"},
				map[string]any{"op": "add", "path": "/spec/cidrs/-", "value": "{range 2}"},
				map[string]any{"op": "replace", "path": "/spec/parentRef/name", "value": "b"},
			))
		}
		data, _ := json.Marshal(ops) // plain values cannot fail to marshal
		return Request{Request: "PATCH " + withQuery(path, query), Type: patchType, Body: string(data)}
	}
	delete(object, "apiVersion")
	delete(object, "kind")
	for _, key := range sortedKeys(object) {
		fields, ok := object[key].(map[string]any)
		if !ok {
			continue
		}
		for _, field := range sortedKeys(fields) {
			switch {
			case t.oneIn(2):
				delete(fields, field)
			case t.oneIn(8):
				fields[field] = nil
			}
		}
	}
	if t.oneIn(3) {
		delete(object, "metadata")
	}
	r := t.withBody(Request{Request: "PATCH " + withQuery(path, query)}, object)
	r.Type = patchType
	return r
}

func (t generator) deleteRequest(path string) Request {
	options := map[string]any{}
	if t.oneIn(4) {
		options["propagationPolicy"] = pick(t, "Background", "Foreground", "Orphan", "Never")
	}
	if t.oneIn(6) {
		options["preconditions"] = map[string]any{"uid": pick(t, "{uid a}", "11111111-1111-1111-1111-111111111111")}
	}
	if t.oneIn(6) {
		options["preconditions"] = map[string]any{"resourceVersion": pick(t, "{version a}", "1")}
	}
	if t.oneIn(8) {
		options["dryRun"] = []any{"All"}
	}
	if t.oneIn(8) {
		options["gracePeriodSeconds"] = 0
	}
	if len(options) == 0 {
		return Request{Request: "DELETE " + path}
	}
	data, _ := json.Marshal(options) // plain values cannot fail to marshal
	return Request{Request: "DELETE " + path, Type: jsonType, Body: string(data)}
}

func (t generator) randomAddressPlaceholder() string {
	return pick(t, "{address 0}", "{address 0}", fmt.Sprintf("{address %d}", t.IntN(addressesPerSlot)), fmt.Sprintf("{address %d}", t.IntN(addressesPerSlot)))
}

func (t generator) randomNodePort() string { return fmt.Sprintf("{port %d}", t.IntN(nodePortsPerSlot)) }

// randomService generates a Service with a few random fields, some of them invalid.
func (t generator) randomService(name string) map[string]any {
	spec := map[string]any{}
	serviceType := pick(t, "", "", "ClusterIP", "NodePort", "NodePort", "LoadBalancer", "LoadBalancer", "ExternalName", "None")
	if serviceType != "" {
		spec["type"] = serviceType
	}
	if serviceType == "None" && !t.oneIn(6) {
		spec["type"], spec["clusterIP"] = "ClusterIP", "None"
	}
	if serviceType == "ExternalName" || t.oneIn(20) {
		spec["externalName"] = pick(t, "example.com", "example.com.", "not a name", "10.0.0.1")
	}
	if serviceType != "ExternalName" || t.oneIn(2) {
		spec["ports"] = t.randomServicePorts()
	}
	set := func(odds int, field string, values ...any) {
		if t.oneIn(odds) {
			spec[field] = pick(t, values...)
		}
	}
	if t.oneIn(4) {
		a := t.randomAddressPlaceholder()
		spec["clusterIP"] = a
		if t.oneIn(3) {
			spec["clusterIPs"] = []any{pick(t, a, a, t.randomAddressPlaceholder())}
		}
	}
	set(30, "clusterIP", "10.97.0.1", "banana", "", "fd00:10:96::5")
	set(30, "clusterIPs", []any{"None"}, []any{}, []any{"10.97.0.1"}, []any{"None", "None"})
	set(5, "ipFamilyPolicy", "SingleStack", "PreferDualStack", "RequireDualStack", "Strange")
	set(8, "ipFamilies", []any{"IPv4"}, []any{"IPv6"}, []any{"IPv4", "IPv6"}, []any{"IPv6", "IPv4"}, []any{"IPv4", "IPv4"}, []any{"IPv5"})
	set(3, "selector", map[string]any{"app": "a"}, map[string]any{}, map[string]any{"bad key!": "v"})
	set(6, "sessionAffinity", "ClientIP", "None", "Strange")
	set(12, "sessionAffinityConfig", map[string]any{"clientIP": map[string]any{"timeoutSeconds": pick(t, 1, 0, 86400, 86401)}}, map[string]any{})
	set(10, "externalIPs", []any{"192.0.2.1"}, []any{"192.0.2.1", "192.0.2.2"}, []any{"127.0.0.1"}, []any{"::ffff:1.2.3.4"}, []any{"2001:db8::1"}, []any{"01.2.3.4"}, []any{})
	set(8, "externalTrafficPolicy", "Local", "Cluster", "Strange", "")
	set(8, "internalTrafficPolicy", "Local", "Cluster", "Strange")
	set(14, "healthCheckNodePort", "{port 3}", 0, 70000, -1)
	set(10, "allocateLoadBalancerNodePorts", true, false)
	set(10, "loadBalancerClass", "example.com/class", "other/class", "Bad Class")
	set(14, "loadBalancerIP", "192.0.2.7", "banana")
	set(10, "loadBalancerSourceRanges", []any{"10.0.0.0/8"}, []any{"10.0.0.1/8"}, []any{" 10.0.0.0/8 "}, []any{"banana"}, []any{"::ffff:10.0.0.0/104"}, []any{})
	set(10, "publishNotReadyAddresses", true, false)
	set(10, "trafficDistribution", "PreferClose", "PreferSameZone", "PreferSameNode", "Strange", "")
	set(25, "surprise", 1)
	set(40, "ports", "none")
	object := map[string]any{"metadata": map[string]any{"name": name}, "spec": spec}
	if t.oneIn(6) {
		object["status"] = map[string]any{"loadBalancer": map[string]any{"ingress": []any{t.randomIngress()}}}
	}
	if t.oneIn(15) {
		object["status"] = map[string]any{"conditions": []any{map[string]any{"type": "T", "status": pick(t, "True", "Strange"), "reason": "R", "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"}}}
	}
	return object
}

func (t generator) randomIngress() map[string]any {
	in := map[string]any{}
	if !t.oneIn(4) {
		in["ip"] = pick(t, "192.0.2.8", "2001:db8::8", "banana", "::ffff:1.2.3.4", "01.2.3.4")
	}
	if t.oneIn(3) {
		in["hostname"] = pick(t, "lb.example.com", "Bad_Host")
	}
	if t.oneIn(3) {
		in["ipMode"] = pick(t, "VIP", "Proxy", "Strange")
	}
	if t.oneIn(5) {
		in["ports"] = []any{map[string]any{"port": pick(t, 80, 0), "protocol": pick(t, "TCP", "Strange")}}
	}
	return in
}

func (t generator) randomServicePorts() []any {
	ports := []any{}
	for i := range pick(t, 1, 1, 1, 2, 2, 3, 0) {
		p := map[string]any{"port": pick[any](t, 80, 80, 81, 443, 0, 65536)}
		if t.oneIn(2) {
			p["port"] = 80 + i
		}
		if !t.oneIn(3) || i > 0 {
			p["name"] = pick(t, fmt.Sprintf("p%d", i), fmt.Sprintf("p%d", i), "p", "Bad Name", "")
		}
		if t.oneIn(3) {
			p["protocol"] = pick(t, "TCP", "UDP", "SCTP", "tcp")
		}
		if t.oneIn(3) {
			p["targetPort"] = pick[any](t, 8080, "http", 0, "not a port name", "8080")
		}
		if t.oneIn(4) {
			p["nodePort"] = pick[any](t, t.randomNodePort(), t.randomNodePort(), t.randomNodePort(), 80, 0)
		}
		if t.oneIn(8) {
			p["appProtocol"] = pick(t, "http", "kubernetes.io/h2c", "bad/", "")
		}
		ports = append(ports, p)
	}
	return ports
}

func (t generator) randomEndpointSlice(name string) map[string]any {
	object := map[string]any{
		"metadata":    map[string]any{"name": name, "labels": map[string]any{"kubernetes.io/service-name": pick(t, "a", "b")}},
		"addressType": pick(t, "IPv4", "IPv4", "IPv4", "IPv6", "FQDN", "Strange", ""), "endpoints": []any{},
	}
	var endpoints []any
	for range t.IntN(3) {
		e := map[string]any{"addresses": pick(t, []any{"10.1.2.3"}, []any{"10.1.2.4"}, []any{"2001:db8::1"}, []any{"a.example.com"}, []any{"127.0.0.1"}, []any{}, []any{"10.1.2.3", "10.1.2.4"})}
		if t.oneIn(2) {
			e["conditions"] = map[string]any{pick(t, "ready", "serving", "terminating"): pick(t, true, false)}
		}
		if t.oneIn(3) {
			e["nodeName"] = pick(t, "node-1", "Bad Node", "")
		}
		if t.oneIn(4) {
			e["hints"] = map[string]any{"forZones": []any{map[string]any{"name": pick(t, "zone-a", "", "Bad Zone!")}}}
		}
		if t.oneIn(5) {
			e["targetRef"] = map[string]any{"kind": "Pod", "name": "p"}
		}
		if t.oneIn(8) {
			e["hostname"] = pick(t, "h", "Bad Host")
		}
		endpoints = append(endpoints, e)
	}
	if endpoints != nil {
		object["endpoints"] = endpoints
	}
	if !t.oneIn(4) {
		ports := []any{}
		for i := range t.IntN(3) {
			p := map[string]any{"port": pick[any](t, 80, 443, 0, 65536)}
			if t.oneIn(2) {
				p["name"] = pick(t, fmt.Sprintf("p%d", i), "p", "", "Bad Name")
			}
			if t.oneIn(3) {
				p["protocol"] = pick(t, "TCP", "UDP", "SCTP", "tcp")
			}
			ports = append(ports, p)
		}
		object["ports"] = ports
	}
	return object
}

func (t generator) randomEndpoints(name string) map[string]any {
	var subsets []any
	for range t.IntN(3) {
		subset := map[string]any{}
		address := func() map[string]any {
			a := map[string]any{"ip": pick(t, "10.1.2.3", "10.1.2.4", "2001:db8::1", "127.0.0.1", "banana", "169.254.1.1")}
			if t.oneIn(4) {
				a["nodeName"] = "node-1"
			}
			if t.oneIn(6) {
				a["hostname"] = pick(t, "h", "Bad Host")
			}
			return a
		}
		if !t.oneIn(3) {
			subset["addresses"] = []any{address()}
		}
		if t.oneIn(3) {
			subset["notReadyAddresses"] = []any{address()}
		}
		if !t.oneIn(4) {
			p := map[string]any{"port": pick[any](t, 80, 443, 0)}
			if t.oneIn(2) {
				p["name"] = pick(t, "p", "Bad Name")
			}
			subset["ports"] = []any{p}
		}
		subsets = append(subsets, subset)
	}
	object := map[string]any{"metadata": map[string]any{"name": name}}
	if subsets != nil {
		object["subsets"] = subsets
	}
	return object
}

// randomServiceCIDR generates a ServiceCIDR inside the servers' Service CIDR. It adds no addresses, so it cannot affect other sequences.
func (t generator) randomServiceCIDR(name string) map[string]any {
	spec := map[string]any{}
	if !t.oneIn(30) {
		spec["cidrs"] = pick(t,
			[]any{"{range 0}"}, []any{"{range 0}"}, []any{"{range 0}"}, []any{"{range 0}", "{range 2}"}, []any{"{range 0}", "{range 2}"}, []any{"{range 2}"},
			[]any{"{range 2}", "{range 0}"}, []any{"{range 0}", "{range 1}"}, []any{"{range 1}"}, []any{}, []any{"banana"}, []any{"10.96.8.1/28"}, []any{"010.96.8.0/28"},
			[]any{"FD00:10:96::/120"}, []any{"{range 0}", "{range 2}", "{range 1}"}, []any{"{range 0}", "banana"}, []any{"::ffff:10.96.8.0/124"}, []any{""})
	}
	return map[string]any{"metadata": map[string]any{"name": name}, "spec": spec}
}

// randomIPAddress generates a user-created IPAddress.
func (t generator) randomIPAddress(name string) map[string]any {
	if t.oneIn(25) {
		name = pick(t, "banana", "010.96.0.16", "FD00:10:96::5", "10.96.0.16/32", "192.0.2.200", "fd00:10:96:0::5")
	}
	parent := map[string]any{"resource": pick(t, "services", "services", "things"), "name": pick(t, "a", "a", "b", "Any Name", "a/b"), "namespace": "{namespace}"}
	for _, field := range []string{"resource", "name", "namespace"} {
		if t.oneIn(15) {
			delete(parent, field)
		}
	}
	if t.oneIn(4) {
		parent["group"] = pick(t, "example.com", "", "Bad Group")
	}
	spec := map[string]any{"parentRef": parent}
	if t.oneIn(20) {
		delete(spec, "parentRef")
	}
	return map[string]any{"metadata": map[string]any{"name": name}, "spec": spec}
}
