package differential

import (
	"fmt"
	"math/rand/v2"
	"net/url"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

const podsPath = "/api/v1/namespaces/{namespace}/pods"

// maxPodSteps limits the changes in a generated Pod sequence, because both sides are compared after each one.
const maxPodSteps = 14

// RandomPods generates a sequence of Pod and Service changes that exercises the endpoint controllers.
func RandomPods(r *rand.Rand) (s Story) {
	t := generator{r}
	s.Steps = append(s.Steps, t.createServiceWithSelector("a"))
	for range 1 + t.IntN(maxPodSteps) {
		s.Steps = append(s.Steps, t.randomPodChange()...)
	}
	return s
}

func (t generator) randomPodName() string { return pick(t, "p", "p", "q", "r") }

// randomPodChange generates the requests for one change to a Pod, a Service or their endpoints.
func (t generator) randomPodChange() []Request {
	pod, service := t.randomPodName(), pick(t, "a", "a", "b")
	servicePath := resourceKinds[0].path + "/" + service
	patch := func(path string, body map[string]any) []Request {
		r := t.withBody(Request{Request: "PATCH " + path}, body)
		r.Type = mergePatch
		return []Request{r}
	}
	switch n := t.IntN(100); {
	case n < 34:
		return []Request{t.createPod(pod), t.patchPodStatus(pod)}
	case n < 52:
		return []Request{t.patchPodStatus(pod)}
	case n < 56: // terminate a Pod; make it ready first, because Kubernetes misses the termination of an unready Pod
		ready := `{"status":{"phase":"Running","podIP":"10.1.0.7","podIPs":[{"ip":"10.1.0.7"}],"conditions":[{"type":"Ready","status":"True"}]}}`
		ended := fmt.Sprintf(`{"status":{"phase":%q,"conditions":[{"type":"Ready","status":"False"}]}}`, pick(t, "Succeeded", "Failed"))
		path := podsPath + "/" + pod
		return []Request{
			{Request: "PATCH " + path + "/status", Type: mergePatch, Body: ready}, {Request: "PATCH " + path + "/status", Type: mergePatch, Body: ended},
			{Request: "DELETE " + path, Type: jsonType, Body: `{"gracePeriodSeconds":0}`},
		}
	case n < 60:
		return patch(podsPath+"/"+pod, map[string]any{"metadata": map[string]any{"labels": map[string]any{"app": pick[any](t, "x", "y", nil)}}})
	case n < 70:
		r := Request{Request: "DELETE " + podsPath + "/" + pod}
		if t.oneIn(2) {
			r.Type, r.Body = jsonType, `{"gracePeriodSeconds":0}`
		}
		return []Request{r}
	case n < 77:
		return []Request{t.createServiceWithSelector(service)}
	case n < 92:
		spec := pick(t,
			map[string]any{"selector": map[string]any{"app": pick(t, "x", "y")}},
			map[string]any{"publishNotReadyAddresses": pick(t, true, false)},
			map[string]any{"ports": t.randomPortsWithTargets()},
			map[string]any{"trafficDistribution": pick[any](t, "PreferClose", "PreferSameNode", nil)},
			map[string]any{"ipFamilyPolicy": "RequireDualStack"},
		)
		return patch(servicePath, map[string]any{"spec": spec})
	case n < 95:
		return patch(servicePath, map[string]any{"metadata": map[string]any{"labels": map[string]any{"l": pick[any](t, "v", "w", nil)}}})
	case n < 98:
		return t.changeManualEndpoints()
	}
	return []Request{{Request: "DELETE " + withQuery("/apis/discovery.k8s.io/v1/namespaces/{namespace}/endpointslices", url.Values{"labelSelector": {"kubernetes.io/service-name=" + service}})}}
}

func (t generator) createPod(name string) Request {
	ports := []any{}
	for _, p := range []corev1.ContainerPort{{Name: "http", ContainerPort: 8080}, {Name: "metrics", ContainerPort: 9090}, {Name: "dns", ContainerPort: 53}} {
		if t.oneIn(2) {
			ports = append(ports, map[string]any{"name": p.Name, "containerPort": int(p.ContainerPort) + t.IntN(2), "protocol": pick(t, "TCP", "TCP", "UDP")})
		}
	}
	spec := map[string]any{
		"nodeName": pick(t, "node-1", "node-1", "node-2", "node-3"), "containers": []any{map[string]any{"name": "c", "image": "none", "ports": ports}},
	}
	if t.oneIn(4) {
		spec["hostname"] = "h-" + name
	}
	if t.oneIn(4) {
		spec["subdomain"] = pick(t, "a", "b")
	}
	if t.oneIn(8) {
		spec["initContainers"] = []any{map[string]any{"name": "side", "image": "none", "restartPolicy": "Always", "ports": []any{map[string]any{"name": "side", "containerPort": 7070}}}}
	}
	return t.withBody(Request{Request: "POST " + podsPath}, map[string]any{"metadata": map[string]any{"name": name, "labels": map[string]any{"app": pick(t, "x", "x", "x", "y")}}, "spec": spec})
}

func (t generator) patchPodStatus(name string) Request {
	status := map[string]any{"phase": pick(t, "Running", "Running", "Running", "Pending", "Unknown")}
	status["conditions"] = []any{map[string]any{"type": "Ready", "status": pick(t, "True", "True", "True", "False", "Unknown")}}
	if t.oneIn(12) {
		status["conditions"] = nil
	}
	number := strings.Index("pqr", name) + 1 + 10*t.IntN(2)
	v4, v6 := fmt.Sprintf("10.1.0.%d", number), fmt.Sprintf("2001:db8::%d", number)
	setIPs := func(ips ...string) {
		var all []any
		for _, ip := range ips {
			all = append(all, map[string]any{"ip": ip})
		}
		status["podIP"], status["podIPs"] = ips[0], all
	}
	switch t.IntN(10) {
	case 0:
		status["podIP"], status["podIPs"] = nil, nil
	case 1:
		setIPs(v6)
	case 2, 3, 4:
		setIPs(v4, v6)
	default:
		setIPs(v4)
	}
	r := t.withBody(Request{Request: "PATCH " + podsPath + "/" + name + "/status"}, map[string]any{"status": status})
	r.Type = mergePatch
	return r
}

func (t generator) randomPortsWithTargets() []any {
	ports := []any{}
	for i := range 1 + t.IntN(2) {
		p := map[string]any{"name": fmt.Sprintf("p%d", i), "port": 80 + i, "targetPort": pick[any](t, 8080, "http", "http", "metrics", "dns", "side", "none")}
		if t.oneIn(4) {
			p["protocol"] = "UDP"
		}
		if t.oneIn(6) {
			p["appProtocol"] = "http"
		}
		ports = append(ports, p)
	}
	return ports
}

func (t generator) createServiceWithSelector(name string) Request {
	spec := map[string]any{"ports": t.randomPortsWithTargets(), "selector": map[string]any{"app": pick(t, "x", "x", "y")}}
	if t.oneIn(4) {
		spec["clusterIP"] = "None"
		if t.oneIn(3) {
			delete(spec, "ports")
		}
	}
	if t.oneIn(5) {
		spec["publishNotReadyAddresses"] = true
	}
	if t.oneIn(3) {
		spec["ipFamilyPolicy"] = pick(t, "PreferDualStack", "RequireDualStack")
	} else if t.oneIn(4) {
		spec["ipFamilies"] = []any{"IPv6"}
	}
	if t.oneIn(4) {
		spec["trafficDistribution"] = pick(t, "PreferClose", "PreferSameNode")
	}
	metadata := map[string]any{"name": name}
	if t.oneIn(4) {
		metadata["labels"] = map[string]any{"l": pick(t, "v", "w")}
	}
	return t.withBody(Request{Request: "POST " + resourceKinds[0].path}, map[string]any{"metadata": metadata, "spec": spec})
}

// changeManualEndpoints returns requests that create a Service without a selector and write its Endpoints, or that delete the Endpoints.
func (t generator) changeManualEndpoints() []Request {
	subset := map[string]any{"addresses": []any{map[string]any{"ip": pick(t, "10.1.9.1", "10.1.9.2", "2001:db8::9")}}, "ports": []any{map[string]any{"name": "p0", "port": pick(t, 8080, 8081)}}}
	if t.oneIn(3) {
		subset["notReadyAddresses"] = []any{map[string]any{"ip": "10.1.9.3", "hostname": "h", "nodeName": "node-1"}}
	}
	metadata := map[string]any{"name": "c"}
	if t.oneIn(4) {
		metadata["labels"] = map[string]any{pick(t, "l", "endpointslice.kubernetes.io/skip-mirror"): "true"}
	}
	write := t.withBody(Request{Request: pick(t, "POST "+resourceKinds[2].path, "PUT "+resourceKinds[2].path+"/c")}, map[string]any{"metadata": metadata, "subsets": []any{subset}})
	service := t.withBody(Request{Request: "POST " + resourceKinds[0].path}, map[string]any{"metadata": map[string]any{"name": "c"}, "spec": map[string]any{"ports": []any{map[string]any{"name": "p0", "port": 80}}}})
	if t.oneIn(4) {
		return []Request{{Request: "DELETE " + resourceKinds[2].path + "/c"}}
	}
	return []Request{service, write}
}
