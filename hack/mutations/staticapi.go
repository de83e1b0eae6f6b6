//go:build linux

package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/service-conformance/conformance/internal/selfcheck/mutation"
)

const controlNamespace = "control"

// control is a Service with two endpoints in each family, of which one is hinted for the proxy's zone.
const control = `[
{"kind": "Service", "metadata": {"name": "s"}, "spec": {"clusterIP": "10.96.0.1", "clusterIPs": ["10.96.0.1", "fd00:96::1"],
 "ipFamilies": ["IPv4", "IPv6"], "ports": [{"protocol": "TCP", "port": 80}]}},
{"kind": "EndpointSlice", "metadata": {"name": "ipv4", "labels": {"kubernetes.io/service-name": "s"}}, "addressType": "IPv4",
 "ports": [{"name": "", "protocol": "TCP", "port": 80}], "endpoints": [
  {"addresses": ["10.10.0.1"], "hints": {"forZones": [{"name": "` + mutation.SampleZone + `"}]}},
  {"addresses": ["10.10.0.2"], "hints": {"forZones": [{"name": "other"}]}}]},
{"kind": "EndpointSlice", "metadata": {"name": "ipv6", "labels": {"kubernetes.io/service-name": "s"}}, "addressType": "IPv6",
 "ports": [{"name": "", "protocol": "TCP", "port": 80}], "endpoints": [
  {"addresses": ["fd00:10::1"], "hints": {"forZones": [{"name": "` + mutation.SampleZone + `"}]}},
  {"addresses": ["fd00:10::2"], "hints": {"forZones": [{"name": "other"}]}}]}]`

// nodeFormat takes the resource version and the labels of the proxy's Node.
const nodeFormat = `{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "` + mutation.SampleNode + `", "resourceVersion": "%d", "labels": {%s}},
 "status": {"addresses": [{"type": "InternalIP", "address": "10.1.0.1"}, {"type": "InternalIP", "address": "fd00:1::1"}]}}`

func stateNamespace(i int) string { return fmt.Sprint("state-", i) }

// staticAPI is an API server for one dry run. Its Services and EndpointSlices never change.
//
// kube-proxy can miss a zone that its Node has from the start. So the Node gets its zone when kube-proxy posts the Event that it has
// started, and the other lists wait for that.
type staticAPI struct {
	objects              map[string][]*unstructured.Unstructured // by kind
	started, zoned       chan struct{}
	setStarted, setZoned func()
}

func newStaticAPI(states []mutation.State) (*staticAPI, error) {
	a := &staticAPI{objects: map[string][]*unstructured.Unstructured{}, started: make(chan struct{}), zoned: make(chan struct{})}
	a.setStarted, a.setZoned = sync.OnceFunc(func() { close(a.started) }), sync.OnceFunc(func() { close(a.zoned) })
	for i, state := range states {
		if err := a.add(state, stateNamespace(i), firstHealthPort+i); err != nil {
			return nil, err
		}
	}
	return a, a.add(control, controlNamespace, 0)
}

func (a *staticAPI) add(state mutation.State, namespace string, healthPort int) error {
	var objects []map[string]any
	if err := json.Unmarshal([]byte(state), &objects); err != nil {
		return err
	}
	for _, o := range objects {
		u := &unstructured.Unstructured{Object: o}
		u.SetNamespace(namespace)
		if spec, _ := o["spec"].(map[string]any); spec["healthCheckNodePort"] != nil {
			spec["healthCheckNodePort"] = healthPort
		}
		a.objects[u.GetKind()] = append(a.objects[u.GetKind()], u)
	}
	return nil
}

func (a *staticAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	const list = `{"apiVersion": %q, "kind": "%sList", "metadata": {"resourceVersion": "1"}, "items": %s}`
	resource, query := path.Base(r.URL.Path), r.URL.Query()
	if resource == "events" {
		a.setStarted()
	}
	t, served := map[string]struct{ version, kind string }{
		"nodes": {"v1", "Node"}, "services": {"v1", "Service"}, "endpointslices": {"discovery.k8s.io/v1", "EndpointSlice"},
	}[resource]
	selector, err := labels.Parse(query.Get("labelSelector"))
	if !served || err != nil || query.Has("sendInitialEvents") { // the client falls back to a list
		http.Error(w, "not served in a dry run", http.StatusBadRequest)
		return
	}
	await := func(c <-chan struct{}) bool {
		select {
		case <-c:
			return true
		case <-r.Context().Done():
			return false
		}
	}
	w.Header().Set("Content-Type", "application/json")
	switch {
	case query.Has("watch"):
		flush := http.NewResponseController(w).Flush
		if flush() == nil && t.kind == "Node" && await(a.started) {
			fmt.Fprintf(w, `{"type": "MODIFIED", "object": `+nodeFormat+"}\n", 2, `"topology.kubernetes.io/zone": "`+mutation.SampleZone+`"`)
			if flush() == nil {
				a.setZoned()
			}
		}
		<-r.Context().Done()
	case t.kind == "Node":
		fmt.Fprintf(w, list, t.version, t.kind, "["+fmt.Sprintf(nodeFormat, 1, "")+"]")
	case await(a.zoned):
		var items []map[string]any
		for _, u := range a.objects[t.kind] {
			if selector.Matches(labels.Set(u.GetLabels())) {
				items = append(items, u.Object)
			}
		}
		text, _ := json.Marshal(items) // they were decoded from JSON
		fmt.Fprintf(w, list, t.version, t.kind, text)
	}
}
