package transcribe

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file chooses the writes of a transcript, and makes them fit another cluster.

// write is a decoded write. service is the name of the Service that its object belongs to, if the request shows that.
type write struct {
	transcript.Step
	object, service string
	body            map[string]any
	aside           bool
	timeout         int // of session affinity, as stored
}

func decode(r *history.Request, aside bool) *write {
	w := &write{Step: stepOf(r, false), aside: aside}
	var stored corev1.Service
	_ = json.Unmarshal([]byte(w.Request.Body), &w.body) // a JSON patch is no object, and is repeated as it is
	_ = json.Unmarshal([]byte(w.Response.Body), &stored)
	if c := stored.Spec.SessionAffinityConfig; c != nil && c.ClientIP != nil {
		w.timeout = int(ptr.Deref(c.ClientIP.TimeoutSeconds, 0))
	}
	w.object = strings.TrimSuffix(w.Request.Path(), "/status")
	if w.Request.Method == http.MethodPost {
		w.object += "/" + stored.Name
	}
	w.service, _, _ = unstructured.NestedString(w.body, "metadata", "labels", discoveryv1.LabelServiceName)
	if w.is("services") || w.is("endpoints") {
		w.service = path.Base(w.object)
	}
	return w
}

func (w *write) is(resource string) bool { return path.Base(path.Dir(w.object)) == resource }

func (w *write) text() string { return w.Request.Body + w.Response.Body }

func hasPort(text string, number int) bool {
	return strings.Contains(text, fmt.Sprintf(`ort":%d,`, number)) || strings.Contains(text, fmt.Sprintf(`ort":%d}`, number))
}

// A check with at most maxServices Services may need all of them to fail. maxWrites keeps a script readable.
const (
	maxServices = 8
	maxWrites   = 200
)

// selectWrites keeps the writes to the Service that was probed, to the given ones, and to their endpoints.
func (e *excerpt) selectWrites(services []string, context *verdict.Context) {
	e.writes = map[int]*write{}
	all, to := map[string]bool{}, e.Probe.To
	for _, v := range e.After(e.Forgotten) {
		r, ok := v.What.(*history.Request)
		if !ok || !r.Accepted() || !r.Writes() || r.CreatesNamespace() {
			continue
		}
		w := decode(r, v.Aside)
		e.writes[v.Serial] = w
		if w.is("services") && !w.aside {
			all[w.service] = true
		}
		hasAddress := strings.Contains(w.text(), strconv.Quote(to.Addr().String())) || hasPort(w.Response.Body, int(to.Port()))
		if w.is("services") && hasAddress && (services == nil || slices.Contains(services, w.service)) {
			e.service = w.service
		}
	}
	everything := services == nil && len(all) <= maxServices
	if services == nil {
		for _, s := range context.Services {
			services = append(services, s.Name)
		}
	}
	kept := map[string]bool{}
	for _, w := range e.writes {
		kept[w.object] = kept[w.object] || !w.aside && (everything || w.is("pods")) || w.service != "" && (w.service == e.service || slices.Contains(services, w.service))
	}
	maps.DeleteFunc(e.writes, func(_ int, w *write) bool { return !kept[w.object] })
	created := map[string]bool{}
	for _, i := range slices.Sorted(maps.Keys(e.writes)) {
		w := e.writes[i]
		created[w.object] = created[w.object] || w.Response.Code == http.StatusCreated
		if !created[w.object] && !w.is("pods") {
			e.obstacle = "the check changes an object that it did not create, or created long before"
		}
		if w.is("services") && w.service == e.service && w.timeout > 0 {
			e.timeout = w.timeout
		}
		e.makePortable(w)
		e.text += w.text()
	}
	if len(e.writes) > maxWrites || e.Forgotten > 0 && e.service == "" {
		e.obstacle = history.TooManyRequests
	}
}

// makePortable removes the identity of the stored object from a write, and narrows the source ranges that admit the client to its address.
func (e *excerpt) makePortable(w *write) {
	if w.Request.Method == http.MethodDelete {
		w.Request.Body, w.Request.ContentType = "", ""
		return
	}
	if w.body == nil {
		return
	}
	for _, field := range []string{"uid", "resourceVersion", "creationTimestamp", "generation", "managedFields"} {
		unstructured.RemoveNestedField(w.body, "metadata", field)
	}
	field, _, _ := unstructured.NestedFieldNoCopy(w.body, "spec", "loadBalancerSourceRanges")
	ranges, _ := field.([]any)
	for i := range ranges {
		cidr, _ := netip.ParsePrefix(strings.TrimSpace(fmt.Sprint(ranges[i])))
		own, to := e.clientAddresses(), e.Probe.To.Addr()
		if k := slices.IndexFunc(own, cidr.Contains); k >= 0 && cidr.Bits() > 0 {
			ranges[i] = netip.PrefixFrom(own[k], own[k].BitLen()).String()
		} else if len(own) == 0 && cidr.Bits() > 0 && contract.IsExternal(to) {
			e.obstacle = "the result depends on the address of the client, which the check did not look up"
		}
	}
	data, _ := json.Marshal(w.body) // it was decoded from JSON
	w.Request.Body = string(data)
}
