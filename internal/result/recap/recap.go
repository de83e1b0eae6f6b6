// Package recap turns what a failed check did into the context of its failure: the Services, their backends and the last steps, in the
// terms of the Kubernetes API. Start with Log for traffic checks and Steps for API checks. Cluster derives the bug.Facts of each probe.
package recap

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Limits on how much of a check the context of a failure shows.
const (
	maxSteps    = 5
	maxServices = 2
	maxBackends = 12
)

// TrafficPassed is the step that is recorded for a traffic assertion that passed.
const TrafficPassed = "traffic was as expected"

// Log records the objects, Pods and steps of a traffic check.
type Log struct {
	Nodes []candidate.Node

	objects         []*loggedObject // in the order of their last change
	serviceVersions []corev1.Service
	pods            []*pod
	steps           []string
	// isSetUpDone is set once the check has done more than create its initial objects.
	isSetUpDone bool
}

type loggedObject struct {
	kind, namespace, name string
	data                  []byte
	deleted               bool
}

type pod struct {
	candidate.Pod
	state []string
}

// Did appends the description of a step that the check performed, unless it repeats the previous step.
func (l *Log) Did(step string) {
	l.isSetUpDone = l.isSetUpDone || len(l.objects) > 0
	if len(l.steps) == 0 || l.steps[len(l.steps)-1] != step {
		l.steps = append(l.steps, step)
	}
}

// addStepAfterSetUp is like Did, but ignores steps during the check's setup, because the failure context shows the resulting objects anyway.
func (l *Log) addStepAfterSetUp(step string) {
	if l.isSetUpDone {
		l.Did(step)
	}
}

// Started records that the check started a pod.
func (l *Log) Started(p candidate.Pod) {
	if p.Name == "" || l.pod(p.Name) != nil {
		return
	}
	l.pods = append(l.pods, &pod{Pod: p})
	if len(p.Labels) > 0 {
		l.addStepAfterSetUp(fmt.Sprintf("started pod %s on %s", p.Name, p.Node))
	}
}

func (l *Log) pod(name string) *pod {
	if i := slices.IndexFunc(l.pods, func(p *pod) bool { return p.Name == name }); i >= 0 {
		return l.pods[i]
	}
	return nil
}

// SetReady records a change of a pod's readiness.
func (l *Log) SetReady(name string, ready bool) {
	if p := l.pod(name); p != nil {
		p.Unready = !ready
	}
	l.Did("pod " + name + map[bool]string{true: " became ready", false: " stopped being ready"}[ready])
}

// Ended records that a pod is in a state such as "terminating".
func (l *Log) Ended(name, state string) {
	if p := l.pod(name); p != nil {
		p.state = []string{state}
		if p.HostNetwork && len(p.Ports) > 0 { // no Service need list it, so nothing else says what it was
			name += fmt.Sprintf(", which listened on port %d of %s,", p.Ports[0].Number, p.Node)
		}
	}
	l.Did("pod " + name + " is " + state)
}

// Wrote records a write that the server has accepted.
func (l *Log) Wrote(r Request) {
	kind, namespace, name := r.Object()
	var stored metav1.PartialObjectMetadata
	_ = json.Unmarshal(r.Response, &stored) // a deletion need not return the object
	if kind == "Service" || kind == "EndpointSlice" || kind == "Endpoints" {
		l.Stored(kind, namespace, name, r.Response, (r.Method == http.MethodDelete || stored.DeletionTimestamp != nil) && len(stored.Finalizers) == 0)
		return
	}
	if p := l.pod(name); p != nil && kind == "Pod" && stored.Name != "" {
		p.Labels = stored.Labels
	}
	l.Did(r.describe(nil))
}

// Read records the response to a GET of a Service, which shows what other clients have written, such as the status.
func (l *Log) Read(r Request) {
	kind, namespace, name := r.Object()
	var svc corev1.Service
	for _, o := range l.objects {
		if kind == "Service" && o.kind == kind && o.namespace == namespace && o.name == name && json.Unmarshal(r.Response, &svc) == nil && svc.Name == name {
			o.data, l.serviceVersions = r.Response, append(l.serviceVersions, svc)
		}
	}
}

// Stored records the state of an object after a write.
func (l *Log) Stored(kind, namespace, name string, data []byte, deleted bool) {
	now, old := &loggedObject{kind, namespace, name, data, deleted}, &loggedObject{deleted: true}
	if i := slices.IndexFunc(l.objects, func(o *loggedObject) bool { return o.kind == kind && o.namespace == namespace && o.name == name }); i >= 0 {
		old = l.objects[i]
		l.objects = slices.Delete(l.objects, i, i+1)
	}
	l.objects = append(l.objects, now)
	switch what := kind + " " + name; {
	case deleted:
		now.data = old.data
		l.Did("deleted " + what)
		return
	case old.deleted:
		l.addStepAfterSetUp("created " + what)
	default:
		changes := l.settingsOf(now).changesSince(l.settingsOf(old))
		step := "updated " + what + joinWithPrefix(" to ", changes)
		if len(changes) == 1 && strings.HasPrefix(changes[0], "status.") { // a create cannot set the status, so this update may be part of the setup
			l.addStepAfterSetUp(step)
		} else if len(changes) > 0 {
			l.Did(step)
		}
	}
	var svc corev1.Service
	if kind == "Service" && json.Unmarshal(data, &svc) == nil {
		l.serviceVersions = append(l.serviceVersions, svc)
	}
}

// settingsOf returns the settings of an object, with each endpoint named after its Pod.
func (l *Log) settingsOf(o *loggedObject) settings {
	s := settingsOf(o.data)
	if s == nil {
		return settings{}
	}
	if backends, ok := l.backendsListedIn(o); ok {
		var names []string
		for _, b := range backends {
			names = append(names, b.Name+joinWithPrefix(" {", b.Settings)+strings.Repeat("}", min(1, len(b.Settings))))
		}
		if len(names) > maxBackends {
			names = append(names[:maxListLength], fmt.Sprintf("and %d more", len(names)-maxListLength))
		}
		delete(s, "subsets")
		s["endpoints"] = "[" + strings.Join(names, ", ") + "]"
	}
	return s
}

// backendsListedIn returns the endpoints of an EndpointSlice or an Endpoints object.
func (l *Log) backendsListedIn(o *loggedObject) (backends []verdict.Backend, ok bool) {
	var listing struct {
		Endpoints []json.RawMessage
		Subsets   []struct{ Addresses, NotReadyAddresses []struct{ IP string } }
	}
	if o.kind != "EndpointSlice" && o.kind != "Endpoints" || json.Unmarshal(o.data, &listing) != nil {
		return nil, false
	}
	for _, raw := range listing.Endpoints {
		var e discoveryv1.Endpoint
		if json.Unmarshal(raw, &e) != nil || len(e.Addresses) == 0 {
			continue
		}
		b, s := l.backendAt(e.Addresses[0]), settingsOf(raw)
		s["ready"], s["nodeName"] = cmp.Or(s["ready"], "unset"), cmp.Or(s["nodeName"], "unset")
		if s["nodeName"] == b.Node {
			delete(s, "nodeName")
		}
		if e.Conditions.Serving == nil && s["ready"] == "false" {
			s["serving"] = "unset"
		}
		if e.Hints == nil {
			delete(s, "zone")
		}
		if len(e.Addresses) == 1 {
			delete(s, "addresses")
		}
		for _, key := range []string{"kind", "name", "namespace", "uid"} {
			delete(s, "targetRef."+key)
		}
		b.Settings = append(b.Settings, s.list(s["ready"] == "false")...) // for an unready endpoint, show default conditions too
		backends = append(backends, b)
	}
	for _, subset := range listing.Subsets {
		for i, a := range slices.Concat(subset.Addresses, subset.NotReadyAddresses) {
			b := l.backendAt(a.IP)
			if i >= len(subset.Addresses) {
				b.Settings = []string{"not ready"}
			}
			backends = append(backends, b)
		}
	}
	return backends, true
}

func (l *Log) backendAt(address string) verdict.Backend {
	a, _ := netip.ParseAddr(address) // an invalid address matches no Pod
	for _, p := range slices.Backward(l.pods) {
		if slices.Contains(p.Addresses, a) {
			return p.backend()
		}
	}
	return verdict.Backend{Name: address}
}

func (p *pod) backend() verdict.Backend {
	b := verdict.Backend{Name: p.Name, Node: p.Node}
	switch {
	case p.Outside:
		b.Node, b.Settings = "", []string{"outside the cluster"}
	case p.HostNetwork:
		b.Settings = []string{"hostNetwork: true"}
	case p.Narrow:
		b.Settings = []string{fmt.Sprint("MTU ", candidate.NarrowMTU)}
	}
	return b
}

// Resolve sets to.Name and to.Kind from the Service that has, or last had, the address to.Address.
func (l *Log) Resolve(to *verdict.Place) {
	at, err := netip.ParseAddrPort(to.Address)
	if err != nil || to.Name != "" {
		return
	}
	ip, port := at.Addr().String(), int32(at.Port())
	for _, svc := range slices.Backward(l.serviceVersions) {
		hasPort := slices.ContainsFunc(svc.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == port })
		onNode := to.Kind == verdict.ToNodePort || to.Kind == verdict.ToNode
		switch {
		case onNode && port != 0 && svc.Spec.HealthCheckNodePort == port:
			to.Kind = verdict.ToHealthCheck
		case onNode && slices.ContainsFunc(svc.Spec.Ports, func(p corev1.ServicePort) bool { return p.NodePort == port }):
			to.Kind = verdict.ToNodePort
		case slices.Contains(svc.Spec.ClusterIPs, ip):
			to.Kind = verdict.ToClusterIP
		case hasPort && slices.Contains(svc.Spec.ExternalIPs, ip):
			to.Kind = verdict.ToExternalIP
		case hasPort && slices.ContainsFunc(svc.Status.LoadBalancer.Ingress, func(in corev1.LoadBalancerIngress) bool { return in.IP == ip }):
			to.Kind = verdict.ToLoadBalancer
		default:
			continue
		}
		to.Name = svc.Name
		return
	}
}

var zoneSettingPattern = regexp.MustCompile(`hints.forZones|trafficDistribution|topology`)

// Context returns the last steps and up to maxServices Services. It prefers the Services with the given names, then the most recently changed Services.
func (l *Log) Context(names ...string) *verdict.Context {
	c := contextWithLastSteps(l.steps)
	if slices.Equal(l.steps, []string{TrafficPassed}) {
		c.Steps = nil
	}
	var named, others []*loggedObject
	for _, o := range slices.Backward(l.objects) {
		if o.kind == "Service" && slices.Contains(names, o.name) {
			named = append(named, o)
		} else if o.kind == "Service" {
			others = append(others, o)
		}
	}
	all := slices.Concat(named, others)
	shown := all
	if len(all) > maxServices && len(named) > 0 {
		shown = named
	}
	for _, o := range shown[:min(len(shown), maxServices)] {
		c.Services = append(c.Services, l.describeService(o))
	}
	if len(all) > maxServices {
		c.Notes = append(c.Notes, fmt.Sprintf("the check has %d Services in all", len(all)))
	}
	if len(l.Nodes) > 0 && zoneSettingPattern.MatchString(fmt.Sprint(c.Services)) {
		var zones []string
		for _, node := range l.Nodes {
			zones = append(zones, node.Name+" in "+cmp.Or(node.Zone, "none"))
		}
		c.Notes = append(c.Notes, joinWithPrefix("zones: ", zones))
	}
	return c
}

func contextWithLastSteps(steps []string) *verdict.Context {
	earlier := max(0, len(steps)-maxSteps)
	return &verdict.Context{Steps: slices.Clone(steps[earlier:]), Earlier: earlier}
}

func (l *Log) describeService(o *loggedObject) verdict.Service {
	s := verdict.Service{Name: o.name, Deleted: o.deleted, Settings: settingsOf(o.data).list(false)}
	var svc corev1.Service
	_ = json.Unmarshal(o.data, &svc) // on error, the selector is empty
	if len(o.name) == validation.DNS1035LabelMaxLength {
		s.Settings = append(s.Settings, fmt.Sprintf("name: %d characters", len(o.name)))
	}
	for _, p := range l.pods {
		if len(svc.Spec.Selector) > 0 && p.Namespace == o.namespace && labels.SelectorFromSet(svc.Spec.Selector).Matches(labels.Set(p.Labels)) {
			b := p.backend()
			b.Settings = append(b.Settings, p.state...)
			if p.Unready {
				b.Settings = append(b.Settings, "not ready")
			}
			s.Backends = append(s.Backends, b)
		}
	}
	slices.SortFunc(s.Backends, func(a, b verdict.Backend) int {
		return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Name, b.Name))
	})
	for _, other := range l.objects {
		var slice discoveryv1.EndpointSlice
		_ = json.Unmarshal(other.data, &slice) // on error, the labels are empty
		if other.deleted || other.namespace != o.namespace || slice.Labels[discoveryv1.LabelServiceName] != o.name && (other.kind != "Endpoints" || other.name != o.name) {
			continue
		}
		backends, _ := l.backendsListedIn(other)
		rest := l.settingsOf(other)
		delete(rest, "endpoints")
		delete(slice.Labels, discoveryv1.LabelManagedBy)
		if len(slice.Labels) == 1 {
			delete(rest, "labels")
		}
		if len(backends) == 0 {
			backends = []verdict.Backend{{Name: "no endpoints"}}
		}
		for _, b := range backends {
			b.In = other.kind + " " + other.name + joinWithPrefix(" with ", rest.list(false))
			s.Backends = append(s.Backends, b)
		}
	}
	if n := len(s.Backends); n > maxBackends {
		s.Backends = append(s.Backends[:maxBackends-1], verdict.Backend{Name: fmt.Sprintf("%d more", n-maxBackends+1)})
	}
	return s
}

// Lacking returns the Service and backend settings that are in whole but not in variant. It returns nil if variant has other backends, another number of
// Services, or an additional setting other than a port number, because the missing settings are then not the only difference.
func Lacking(whole, variant *verdict.Context) []string {
	parts := func(c *verdict.Context) (settings, backends []string) {
		for _, s := range c.Services {
			for _, setting := range s.Settings {
				if fields, ok := strings.CutPrefix(setting, "ports: [{"); ok && !strings.Contains(fields, "{") { // split a Service's only port into its fields
					settings = append(settings, strings.Split(strings.TrimSuffix(fields, "}]"), ", ")...)
				} else {
					settings = append(settings, setting)
				}
			}
			for _, b := range s.Backends {
				settings, backends = append(settings, b.Settings...), append(backends, b.Name+b.In)
			}
		}
		return settings, backends
	}
	lacking, backends := parts(whole)
	kept, keptBackends := parts(variant)
	for _, setting := range kept {
		if i := slices.Index(lacking, setting); i >= 0 {
			lacking = slices.Delete(lacking, i, i+1)
		} else if !strings.HasPrefix(setting, "port: ") && !strings.HasPrefix(setting, "targetPort: ") { // ports cannot be removed, only changed, so allow new values
			return nil
		}
	}
	if !slices.Equal(backends, keptBackends) || len(whole.Services) != len(variant.Services) {
		return nil
	}
	var distinct []string // several endpoints can have the same settings
	for _, setting := range lacking {
		if !slices.Contains(distinct, setting) {
			distinct = append(distinct, setting)
		}
	}
	return distinct
}

// Needs formats the settings that a failure depends on, each set as "a and b". Removing any one of the sets makes the failing scenario pass. Supersets
// of other sets are left out, because the smaller set is more precise.
func Needs(sets [][]string) (needs []string) {
	contains := func(set, part []string) bool {
		return !slices.ContainsFunc(part, func(setting string) bool { return !slices.Contains(set, setting) })
	}
	for _, set := range sets {
		redundant := slices.ContainsFunc(sets, func(part []string) bool { return len(part) > 0 && len(part) < len(set) && contains(set, part) })
		if text := strings.Join(set, " and "); text != "" && !redundant && !slices.Contains(needs, text) {
			needs = append(needs, text)
		}
	}
	return needs
}
