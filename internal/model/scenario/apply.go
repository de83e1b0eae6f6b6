package scenario

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"al.essio.dev/pkg/shellescape"
	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/internal/util/insist"
)

// Slots is the number of scenarios that one Environment can hold at a time. A scenario's names and ports are derived from its slot number.
const Slots = 3000

// Applier writes one scenario's objects to an Environment's cluster. It is not safe for concurrent use, but separate instances are independent.
type Applier struct {
	env      *Environment
	scenario Scenario
	slot     int
	state    State // the most recently applied state
	// The written* maps hold the objects as last sent, keyed by ID. Updates are patches against them, so a request contains only changed fields.
	writtenServices  map[int]*corev1.Service
	writtenSlices    map[int]*discoveryv1.EndpointSlice
	writtenEndpoints map[int]metav1.Object
	// storedServices holds the Services as the server returned them. formerServices is a copy of that map from before the last Apply.
	storedServices, formerServices map[int]*corev1.Service
	nodePorts                      map[int]int32 // the real port that each node port number of the scenario requests
	freeClusterIPs                 []netip.Addr
	// firstIngressIPs maps the ID of each Provisioned Service to the first load balancer IP that it was given.
	firstIngressIPs map[int]string
}

// Place prepares to apply a scenario, without creating anything yet. Scenarios that exist at the same time need different slot numbers,
// from which names, default ports and external addresses are derived.
func (e *Environment) Place(slot int, s Scenario) *Applier {
	return &Applier{
		env: e, scenario: s, slot: slot, nodePorts: map[int]int32{}, writtenEndpoints: map[int]metav1.Object{}, firstIngressIPs: map[int]string{},
		writtenServices: map[int]*corev1.Service{}, writtenSlices: map[int]*discoveryv1.EndpointSlice{}, storedServices: map[int]*corev1.Service{},
	}
}

// Scenario returns the scenario that p applies.
func (p *Applier) Scenario() Scenario { return p.scenario }

// Stored returns the existing Services as the API server returned them, keyed by ID. The caller must not modify them.
func (p *Applier) Stored() map[int]*corev1.Service { return p.storedServices }

// Apply moves the cluster to the state at index. If the API server rejects a Service or one of its EndpointSlices with a status below 500, Apply
// continues, and returns that error in rejected under the Service's ID. Apply stops at any other error.
func (p *Applier) Apply(ctx context.Context, index int) (rejected map[int]*apierrors.StatusError, err error) {
	p.formerServices = maps.Clone(p.storedServices)
	previous := p.state
	rejected, err = p.moveTo(p.scenario.States[index], func(r Write) error { return p.send(ctx, r) })
	if err != nil {
		return nil, err
	}
	for _, was := range previous.Services {
		if svc := p.storedServices[was.ID]; was.Pending && svc != nil { // a pending load balancer can get its IP without a write
			p.storedServices[was.ID] = p.awaitIngress(was.ID, svc)
		}
	}
	return rejected, nil
}

// LostNodePort reports whether Service id requests a node port that is allocated, but not to a Service of this scenario.
func (p *Applier) LostNodePort(id int, isAllocated func(port int32) bool) bool {
	own := map[int32]bool{}
	for _, svc := range p.storedServices {
		for _, port := range svc.Spec.Ports {
			own[port.NodePort] = true
		}
	}
	v := p.state.Service(id)
	return v != nil && slices.ContainsFunc(v.Ports, func(port Port) bool {
		requested := p.nodePorts[port.NodePort]
		return requested != 0 && !own[requested] && isAllocated(requested)
	})
}

// ApplyWith is like Apply, but calls write to send each request. That callback must return the stored Service, or nil for other kinds of object.
func (p *Applier) ApplyWith(index int, write func(Write) *corev1.Service) {
	p.formerServices = maps.Clone(p.storedServices)
	_, _ = p.moveTo(p.scenario.States[index], func(w Write) error { // errors come only from this callback, which returns none
		stored := write(w)
		if sent, ok := w.Object.(*corev1.Service); ok && w.Remove {
			delete(p.storedServices, w.id)
		} else if ok {
			p.recordStored(w.id, sent, stored)
		}
		return nil
	})
}

// awaitIngress waits for a Service's load balancer address if it is expected to get one, and returns the Service.
func (p *Applier) awaitIngress(id int, svc *corev1.Service) *corev1.Service {
	if v := p.state.Service(id); !v.IsLoadBalancer() || !v.Provisioned || v.Pending || p.env.AwaitIngress == nil {
		return svc
	}
	svc = p.env.AwaitIngress(svc)
	for _, in := range svc.Status.LoadBalancer.Ingress {
		p.firstIngressIPs[id] = cmp.Or(p.firstIngressIPs[id], in.IP)
	}
	return svc
}

// StatusOverwritten reports whether another controller has changed the load balancer IPs that the scenario wrote to the status of Service id.
func (p *Applier) StatusOverwritten(ctx context.Context, id int) (bool, error) {
	written := p.writtenServices[id]
	if written == nil || p.state.Service(id).Provisioned {
		return false, nil
	}
	now, err := p.env.API.CoreV1().Services(p.env.Namespace).Get(ctx, written.Name, metav1.GetOptions{})
	if err != nil {
		return false, err
	}
	sameIP := func(a, b corev1.LoadBalancerIngress) bool { return a.IP == b.IP }
	return !slices.EqualFunc(now.Status.LoadBalancer.Ingress, written.Status.LoadBalancer.Ingress, sameIP), nil
}

// Remove deletes all the objects that have been created for the scenario.
func (p *Applier) Remove(ctx context.Context) error {
	_, err := p.moveTo(State{}, func(r Write) error { return p.send(ctx, r) })
	return err
}

// Commands returns shell commands that take the scenario through its states, and sends no request.
func (e *Environment) Commands(slot int, s Scenario) (commands []string) {
	p := e.Place(slot, s)
	for i, state := range s.States {
		if i > 0 {
			commands = append(commands, "# wait until that has taken effect")
		}
		before, after := e.describeEvents(s, i)
		commands = append(commands, shellComments(before)...)
		_, _ = p.moveTo(state, func(r Write) error { // errors come only from this callback, which returns none
			if from := p.inheritedServiceID(r); from != nil {
				commands = append(commands, "# add the clusterIPs and the nodePorts that the deleted Service "+p.nameOf(*from)+" had")
			}
			commands = append(commands, r.kubectlCommand())
			return nil
		})
		commands = append(commands, shellComments(after)...)
	}
	return commands
}

// describeEvents describes the idle time and the node changes that come before and after the API writes of s.States[index].
func (e *Environment) describeEvents(s Scenario, index int) (before, after []string) {
	before, after = e.describeNodeEvents(s.NodeBefore(index), s.States[index].Node)
	if idle := s.IdleBefore(index); idle > 0 {
		before = slices.Insert(before, 0, fmt.Sprintf("left the Services unchanged for %.0f seconds", idle.Seconds()))
	}
	return before, after
}

func shellComments(events []string) (lines []string) {
	for _, event := range events {
		lines = append(lines, "# at this point: "+event)
	}
	return lines
}

// Rehearse is a dry run of s with the object names, ports and addresses that p uses. It calls write for each API request that would be sent,
// event with a description of each node change or idle period, and done after each state.
func (p *Applier) Rehearse(s Scenario, write func(object metav1.Object, removed bool), event func(string), done func(index int)) {
	twin := p.env.Place(p.slot, s)
	twin.nodePorts, twin.freeClusterIPs, twin.firstIngressIPs = maps.Clone(p.nodePorts), p.freeClusterIPs, p.firstIngressIPs
	for i, state := range s.States {
		before, after := p.env.describeEvents(s, i)
		for _, text := range before {
			event(text)
		}
		_, _ = twin.moveTo(state, func(r Write) error { // errors come only from this callback, which returns none
			write(r.Object, r.Remove)
			return nil
		})
		for _, text := range after {
			event(text)
		}
		done(i)
	}
}

// ServiceName returns metadata.name for the Service with the given ID.
func (p *Applier) ServiceName(id int) string { return p.nameOf(id) }

// Write is one API request. It creates Object, unless Patch or Remove is set.
type Write struct {
	id     int
	Object metav1.Object
	Patch  []byte
	Status bool // the patch is for the status subresource
	Remove bool
}

func (p *Applier) moveTo(state State, do func(Write) error) (map[int]*apierrors.StatusError, error) {
	replaced := func(id int) bool {
		was, is := p.state.Service(id), state.Service(id)
		return was != nil && is != nil && was.Incarnation != is.Incarnation
	}
	staleServices, staleSlices := map[int]bool{}, map[int]bool{}
	for id := range p.writtenServices {
		staleServices[id] = replaced(id)
	}
	for _, l := range p.state.Slices {
		staleSlices[l.ID] = state.SlicesFirst && replaced(l.Service)
	}
	p.state = state
	services, endpointSlices := map[int]*corev1.Service{}, map[int]*discoveryv1.EndpointSlice{}
	for i := range state.Services {
		services[state.Services[i].ID] = p.buildService(&state.Services[i])
	}
	isMirrored := func(id int) bool { return state.Service(id) != nil && state.Service(id).Mirrored }
	for _, l := range state.Slices {
		if !isMirrored(l.Service) {
			endpointSlices[l.ID] = p.buildSlice(&l)
		}
	}
	if err := removeStaleObjects(p.writtenEndpoints, func(id int) bool { return staleServices[id] || !isMirrored(id) }, do); err != nil {
		return nil, err
	}
	// Delete Services before slices by default. The other order is slow: for each UDP endpoint that a live Service loses, older kube-proxies run
	// conntrack once per address.
	removals := []func() error{
		func() error {
			return removeStaleObjects(p.writtenServices, func(id int) bool { return staleServices[id] || !canUpdateInPlace(p.writtenServices[id], services[id]) }, do)
		},
		func() error {
			return removeStaleObjects(p.writtenSlices, func(id int) bool { return staleSlices[id] || endpointSlices[id] == nil }, do)
		},
	}
	if state.SlicesFirst {
		slices.Reverse(removals)
	}
	for _, remove := range removals {
		if err := remove(); err != nil {
			return nil, err
		}
	}
	rejected := map[int]*apierrors.StatusError{}
	unlessRejected := func(service int, err error) error {
		if status, ok := errors.AsType[*apierrors.StatusError](err); ok && status.ErrStatus.Code < http.StatusInternalServerError {
			rejected[service] = status
			return nil
		}
		return err
	}
	for _, v := range state.Services {
		if err := unlessRejected(v.ID, p.putService(v.ID, services[v.ID], do)); err != nil {
			return nil, err
		}
	}
	for _, l := range state.Slices {
		var err error
		if isMirrored(l.Service) {
			err = createOrPatch[metav1.Object](p.writtenEndpoints, l.Service, p.buildEndpoints(l.Service), false, do)
		} else {
			err = createOrPatch(p.writtenSlices, l.ID, endpointSlices[l.ID], false, do)
		}
		if err := unlessRejected(l.Service, err); err != nil {
			return nil, err
		}
	}
	return rejected, nil
}

func removeStaleObjects[T metav1.Object](written map[int]T, stale func(id int) bool, do func(Write) error) error {
	for _, id := range slices.Sorted(maps.Keys(written)) {
		if stale(id) {
			if err := do(Write{id: id, Object: written[id], Remove: true}); err != nil {
				return err
			}
			delete(written, id)
		}
	}
	return nil
}

// canUpdateInPlace reports whether an update can turn the old Service into the next one without changing an immutable field. A nil next gives false.
func canUpdateInPlace(old, next *corev1.Service) bool {
	if next == nil || old.Name != next.Name || old.Spec.ClusterIP != next.Spec.ClusterIP {
		return false
	}
	return len(old.Spec.IPFamilies) == 0 || len(next.Spec.IPFamilies) == 0 || old.Spec.IPFamilies[0] == next.Spec.IPFamilies[0]
}

// putService writes the spec, then the status. The server clears the status of a Service that stops being a LoadBalancer.
func (p *Applier) putService(id int, svc *corev1.Service, do func(Write) error) error {
	first := svc.DeepCopy()
	first.Status = corev1.ServiceStatus{}
	if old := p.writtenServices[id]; old != nil && svc.Spec.Type == corev1.ServiceTypeLoadBalancer {
		first.Status = old.Status
	} else if old != nil {
		old.Status = first.Status
	}
	if err := createOrPatch(p.writtenServices, id, first, false, do); err != nil {
		return err
	}
	return createOrPatch(p.writtenServices, id, svc, true, do)
}

// createOrPatch creates the object, or patches it if written[id] holds an earlier version. Nothing is sent for an unchanged object.
func createOrPatch[T metav1.Object](written map[int]T, id int, object T, status bool, do func(Write) error) error {
	r := Write{id: id, Object: object, Status: status}
	if old, exists := written[id]; exists {
		before, _ := json.Marshal(old) // API objects always encode
		after, _ := json.Marshal(object)
		r.Patch, _ = jsonpatch.CreateMergePatch(before, after)
		if string(r.Patch) == "{}" {
			return nil
		}
	}
	if err := do(r); err != nil {
		return err
	}
	written[id] = object
	return nil
}

func (p *Applier) send(ctx context.Context, r Write) error {
	if endpoints, ok := r.Object.(*corev1.Endpoints); ok {
		var err error
		if c := p.env.API.CoreV1().Endpoints(p.env.Namespace); r.Patch != nil {
			_, err = insist.Update(ctx, c, endpoints.DeepCopy())
		} else {
			_, err = sendWrite(ctx, c, endpoints, r)
		}
		return err
	}
	if slice, ok := r.Object.(*discoveryv1.EndpointSlice); ok {
		var err error
		if c := p.env.API.DiscoveryV1().EndpointSlices(p.env.Namespace); r.Patch != nil {
			_, err = insist.Update(ctx, c, slice.DeepCopy()) // the suite's RBAC role cannot patch EndpointSlices
		} else {
			_, err = sendWrite(ctx, c, slice, r)
		}
		return err
	}
	services, object := p.env.API.CoreV1().Services(p.env.Namespace), r.Object.(*corev1.Service)
	if from := p.inheritedServiceID(r); from != nil && p.formerServices[*from] != nil {
		object = withAddressesOf(p.formerServices[*from], object)
	}
	if v := p.state.Service(r.id); v != nil && v.Requests != nil && p.state.Service(*v.Requests) == nil && p.env.AwaitGone != nil {
		p.env.AwaitGone(p.nameOf(*v.Requests)) // wait until the old Service has released the requested IP
	}
	svc, err := sendWrite(ctx, services, object, r)
	if apierrors.IsAlreadyExists(err) && p.env.AwaitGone != nil {
		p.env.AwaitGone(object.Name)
		svc, err = sendWrite(ctx, services, object, r)
	}
	switch {
	case err != nil:
		return err
	case r.Remove:
		delete(p.storedServices, r.id)
		return nil
	}
	p.recordStored(r.id, object, p.awaitIngress(r.id, svc))
	return nil
}

// recordStored saves the Service that the server returned. It sorts the ports into the order sent, because probes refer to ports by index.
func (p *Applier) recordStored(id int, sent, stored *corev1.Service) {
	index := func(port corev1.ServicePort) int {
		return slices.IndexFunc(sent.Spec.Ports, func(q corev1.ServicePort) bool { return q.Name == port.Name })
	}
	slices.SortStableFunc(stored.Spec.Ports, func(a, b corev1.ServicePort) int { return index(a) - index(b) })
	p.storedServices[id] = stored
}

// inheritedServiceID returns the ID of the Service whose cluster IPs and node ports are reused, if r creates a Service with Inherits set, or else nil.
func (p *Applier) inheritedServiceID(r Write) *int {
	if _, ok := r.Object.(*corev1.Service); !ok || r.Remove || r.Patch != nil {
		return nil
	}
	return p.state.Service(r.id).Inherits
}

// withAddressesOf returns a copy of svc that requests the cluster IPs and node ports of old.
func withAddressesOf(old, svc *corev1.Service) *corev1.Service {
	svc = svc.DeepCopy()
	svc.Spec.ClusterIP, svc.Spec.ClusterIPs = old.Spec.ClusterIP, old.Spec.ClusterIPs
	if svc.Spec.Type != corev1.ServiceTypeClusterIP {
		for i := range min(len(svc.Spec.Ports), len(old.Spec.Ports)) {
			svc.Spec.Ports[i].NodePort = old.Spec.Ports[i].NodePort
		}
	}
	return svc
}

type objectClient[T any] interface {
	Create(context.Context, T, metav1.CreateOptions) (T, error)
	Get(context.Context, string, metav1.GetOptions) (T, error)
	Patch(context.Context, string, types.PatchType, []byte, metav1.PatchOptions, ...string) (T, error)
	Delete(context.Context, string, metav1.DeleteOptions) error
}

func sendWrite[T metav1.Object](ctx context.Context, c objectClient[T], object T, r Write) (stored T, err error) {
	switch {
	case r.Remove:
		return stored, insist.Delete(ctx, c, object.GetName(), metav1.DeleteOptions{})
	case r.Patch == nil:
		return insist.Create(ctx, c, object)
	}
	var subresources []string
	if r.Status {
		subresources = []string{"status"}
	}
	err = insist.Do(ctx, func(bool) error {
		stored, err = c.Patch(ctx, object.GetName(), types.MergePatchType, r.Patch, metav1.PatchOptions{}, subresources...)
		return err
	})
	return stored, err
}

func (r Write) kubectlCommand() string {
	target := fmt.Sprintf("%s -n %s %s", strings.ToLower(reflect.TypeOf(r.Object).Elem().Name()), r.Object.GetNamespace(), r.Object.GetName())
	switch {
	case r.Remove:
		return "kubectl delete " + target
	case r.Status:
		target += " --subresource=status"
	case r.Patch == nil:
		manifest, _ := json.Marshal(r.Object)
		return "kubectl create -f - <<<" + shellescape.Quote(strings.Replace(string(manifest), `,"status":{"loadBalancer":{}}`, "", 1))
	}
	return fmt.Sprintf("kubectl patch %s --type=merge -p %s", target, shellescape.Quote(string(r.Patch)))
}
