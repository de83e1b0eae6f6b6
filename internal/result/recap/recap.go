// Package recap describes the history of a failed check in the terms of the Kubernetes API: its Services, their backends and the last
// steps. Start with Traffic or API, and with Commands for kubectl. Cluster derives the bug.Facts of each probe.
package recap

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Limits on how much of a check the context of a failure shows.
const (
	maxSteps    = 5
	maxServices = 2
	maxBackends = 12
)

// minShownPause is the shortest pause that is listed as a step.
const minShownPause = 100 * time.Millisecond

// trafficPassed is the step of a traffic assertion that passed.
const trafficPassed = "traffic was as expected"

// Traffic returns the Services, backends and last steps of a traffic check. It prefers the named Services and those of the failed
// cases, and sets the Service's name in the Destination of each case.
func Traffic(h history.History, cases []verdict.Case, services ...string) *verdict.Context {
	l := summary{Cluster: newCluster()}
	for _, e := range h.Steps() {
		l.add(e)
	}
	for i := range cases {
		l.resolve(&cases[i].Destination)
		if !cases[i].Met {
			services = append(services, cases[i].Destination.Name)
			services = append(services, namePattern.FindAllString(strings.ToLower(cases[i].Subject), -1)...)
		}
	}
	return l.context(services)
}

var namePattern = regexp.MustCompile(`[-\pL\d]+`)

// summary has the cluster and the steps that the history of a traffic check ends with.
type summary struct {
	*Cluster
	nodes []candidate.Node
	steps []string
	// isSetUpDone is set once the check has done more than create its initial objects.
	isSetUpDone bool
}

func (l *summary) add(e *history.Event) {
	switch what := e.What.(type) {
	case history.Pod:
		l.changedPod(&what)
	case history.Nodes:
		l.nodes = what
	case history.Action:
		l.did(string(what))
	case history.Pause:
		if d := time.Duration(what); d >= minShownPause && e.Within == 0 {
			l.did(fmt.Sprint("waited ", d))
		}
	case history.Assertion:
		if what.Held {
			l.did(trafficPassed)
		}
	case *history.Request:
		if before, after := l.follow(what); after != nil {
			l.changedObject(before, after)
		} else if what.Accepted() && what.Writes() && !what.CreatesNamespace() {
			l.did(describe(what, nil))
		}
	}
}

// did appends the description of a step that the check performed, unless it repeats the previous step.
func (l *summary) did(step string) {
	l.isSetUpDone = l.isSetUpDone || len(l.objects) > 0
	if len(l.steps) == 0 || l.steps[len(l.steps)-1] != step {
		l.steps = append(l.steps, step)
	}
}

// addStepAfterSetUp is like did, but ignores steps during the check's setup, because the failure context shows the resulting objects anyway.
func (l *summary) addStepAfterSetUp(step string) {
	if l.isSetUpDone {
		l.did(step)
	}
}

func (l *summary) changedPod(change *history.Pod) {
	known := l.pods[change.PodName] != nil
	switch p := l.followPod(change.Action, change.Pod); {
	case change.Action == transcript.Start:
		if !known && len(p.Labels) > 0 {
			l.addStepAfterSetUp(fmt.Sprintf("started pod %s on %s", p.Name, p.Node))
		}
	case change.Action == transcript.Ready:
		l.did("pod " + p.Name + " became ready")
	case change.Action == transcript.Unready:
		l.did("pod " + p.Name + " stopped being ready")
	case p.HostNetwork && len(p.Ports) > 0: // no Service need list it, so nothing else says what it was
		l.did(fmt.Sprintf("pod %s, which listened on port %d of %s, is %s", p.Name, p.Ports[0].Number, p.Node, p.state))
	default:
		l.did("pod " + p.Name + " is " + p.state)
	}
}

func (l *summary) changedObject(before, after *object) {
	switch what := after.kind + " " + after.name; {
	case after.deleted:
		l.did("deleted " + what)
	case before.deleted:
		l.addStepAfterSetUp("created " + what)
	default:
		changes := l.settingsOf(after).changesSince(l.settingsOf(before))
		step := "updated " + what + joinWithPrefix(" to ", changes)
		if len(changes) == 1 && strings.HasPrefix(changes[0], "status.") { // a create cannot set the status, so this update may be part of the setup
			l.addStepAfterSetUp(step)
		} else if len(changes) > 0 {
			l.did(step)
		}
	}
}

// settingsOf returns the settings of an object, with each endpoint named after its Pod.
func (l *summary) settingsOf(o *object) settings {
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
func (l *summary) backendsListedIn(o *object) (backends []verdict.Backend, ok bool) {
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

func (l *summary) backendAt(address string) verdict.Backend {
	a, _ := netip.ParseAddr(address) // an invalid address matches no Pod
	for _, p := range slices.Backward(l.startedPods) {
		if slices.Contains(p.Addresses, a) {
			return p.backend()
		}
	}
	return verdict.Backend{Name: address}
}

func (p *endpoint) backend() verdict.Backend {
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

// resolve sets to.Name and to.Kind from the Service that has, or last had, the address to.Address, if only for another protocol.
func (l *summary) resolve(to *verdict.Place) {
	at, err := netip.ParseAddrPort(to.Address)
	if err != nil || to.Name != "" {
		return
	}
	for _, protocol := range []corev1.Protocol{corev1.Protocol(to.Protocol), corev1.ProtocolTCP, corev1.ProtocolUDP, corev1.ProtocolSCTP} {
		o := l.ownerOf(at, protocol, to.Kind)
		for kind, name := range verdict.Destinations {
			if name == o.addressKind {
				to.Kind, to.Name = kind, o.Name
				return
			}
		}
	}
}

var zoneSettingPattern = regexp.MustCompile(`hints.forZones|trafficDistribution|topology`)

// context returns the last steps and up to maxServices Services. It prefers the Services with the given names, then the most recently changed Services.
func (l *summary) context(names []string) *verdict.Context {
	c := contextWithLastSteps(l.steps)
	if slices.Equal(l.steps, []string{trafficPassed}) {
		c.Steps = nil
	}
	var named, others []*object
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
	if len(l.nodes) > 0 && zoneSettingPattern.MatchString(fmt.Sprint(c.Services)) {
		var zones []string
		for _, node := range l.nodes {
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

func (l *summary) describeService(o *object) verdict.Service {
	s := verdict.Service{Name: o.name, Deleted: o.deleted, Settings: settingsOf(o.data).list(false)}
	if len(o.name) == validation.DNS1035LabelMaxLength {
		s.Settings = append(s.Settings, fmt.Sprintf("name: %d characters", len(o.name)))
	}
	for _, p := range l.startedPods {
		if l.serviceNamed(o.namespace, o.name).selects(p) {
			b := p.backend()
			if p.state != "" {
				b.Settings = append(b.Settings, p.state)
			}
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
