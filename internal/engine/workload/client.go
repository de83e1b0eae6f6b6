package workload

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/invariant"
	"github.com/service-conformance/conformance/internal/model/history"
)

// client is one API client of a workload. It sends one request at a time.
type client struct {
	*Run
	id            int
	serverIndex   int // the index in Run.servers of the API server that this client normally uses
	random        *rand.Rand
	services      []*ownedService
	addedCIDRName string // the name of the ServiceCIDR that this client added, if any
}

// ownedService is a Service that a client created, and the client's view of it.
type ownedService struct {
	name        string
	state       *serviceState
	isGone      bool     // whether the Service does not exist
	heldValues  []string // its cluster IPs or node ports, such as "10.96.0.5" or "node port 30080"
	createdAt   time.Duration
	lostRequest *lostRequest // the last request, if its outcome is unknown
}

// lostRequest is a request that got no response.
type lostRequest struct {
	operation      *history.Operation
	state          *serviceState // the requested state, or nil for a delete
	requestedValue string        // the requested cluster IP or node port, if any
}

// historyValue returns the value that the history should record for the Service: its IPs or node ports, or history.Free if it is gone.
func (c *client) historyValue(own *ownedService) string {
	if own.isGone {
		return history.Free
	}
	return c.historyValueFor(own.heldValues)
}

// send sends a request. died is true if the server was killed meanwhile, so that the outcome is unknown.
func (c *client) send(ctx context.Context, method, path, kind, body string, options ...check.RequestOption) (a check.Response, o *history.Operation, died bool) {
	ginkgo.GinkgoHelper()
	cp := c.servers[c.serverIndex]
	if from := c.now(); c.serverIndex == 0 && len(c.servers) > 1 && c.wasDown(from, from) {
		cp = c.servers[1] // until the first server is back
	}
	o = &history.Operation{Client: c.id, Begin: c.now()}
	a, err := cp.Ask(invariant.WithoutDelay(ctx), method, path, kind, []byte(body), options...)
	o.End = c.now()
	o.Command = cp.CommandOf(method, path, kind, []byte(body), options...)
	if err != nil {
		if !c.wasDown(o.Begin, o.End) {
			check.Must(err)
		}
		c.unansweredCount.Add(1)
		o.End, o.Answer = history.Never, "the API server was down"
		return a, o, true
	}
	o.Answer = c.describeResponse(a)
	return a, o, false
}

func (c *client) changeableServices() (live []*ownedService) {
	for _, o := range c.services {
		if o.lostRequest == nil {
			live = append(live, o)
		}
	}
	return live
}

// phaseLength is the number of requests in each phase. Phases alternately favor creates and deletes, so the range sometimes fills up.
const phaseLength = 300

func (c *client) sendRandomRequest(ctx context.Context) {
	ginkgo.GinkgoHelper()
	roll, live := c.random.IntN(100), c.changeableServices()
	some := func() *ownedService { return live[c.random.IntN(len(live))] }
	creates := 55 // the switch below may create a Service if roll is under this threshold
	if c.startedRequestCount.Load()/phaseLength%2 == 0 {
		creates = 94
	}
	switch now := c.now(); {
	case c.wasDown(now, now):
		// Clients only read while a server restarts. At startup, kube-apiserver repairs its records of addresses and node ports, and
		// exits after a minute if concurrent creates keep the repair from finishing. If the IP repair sees a Service before its
		// IPAddress, re-creating the IPAddress fails and is not retried (ipallocator/controller/repairip.go, v1.37.1, lines 230-263).
		// The node port repair tries its write only four times within half a second (portallocator/controller/repair.go, lines 99-107).
		c.startedRequestCount.Add(-1)
		c.readRecentService(ctx)
	case roll < 2:
		c.list(ctx)
	case roll < 20:
		c.readRecentService(ctx)
	case roll < 22 && c.id == 0 && c.togglesCIDR:
		c.toggleAddedCIDR(ctx)
	case roll < 30 && c.servers[0].Claims(spec.FeatureDryRun):
		c.dryRun(ctx, live)
	case len(live) == 0 || roll < creates && len(live) < c.maxServices:
		f := c.randomState()
		c.create(ctx, f, f.requestable.pick(c.random))
	case roll < (creates+100)/2:
		own := some()
		if f := c.nextState(own); f != nil && (len(f.poolsGained(own.heldValues)) == 0 || c.now()-own.createdAt >= c.minAgeForUpdate) {
			c.updateService(ctx, own, f, c.pickValueToRequest(own, f))
		}
	default:
		c.delete(ctx, some())
	}
}

// randomState picks the state of a new Service, by weight.
func (c *client) randomState() *serviceState {
	all := 0
	for _, f := range c.states {
		all += f.weight
	}
	at := c.random.IntN(all)
	for _, f := range c.states {
		at -= f.weight
		if at < 0 {
			return f
		}
	}
	return c.states[0]
}

func (c *client) nextState(own *ownedService) *serviceState {
	if len(own.state.nextStates) == 0 {
		return nil
	}
	return own.state.nextStates[c.random.IntN(len(own.state.nextStates))]
}

// pickValueToRequest picks the IP or node port to request in an update to state f, or "". An update that replaces an IP or port always names the new one.
func (c *client) pickValueToRequest(own *ownedService, f *serviceState) string {
	p := f.requestablePool(own.heldValues)
	if p != nil && len(f.poolsGained(own.heldValues)) == 0 {
		return p.requestable[c.random.IntN(len(p.requestable))]
	}
	return p.pick(c.random)
}

const (
	mergePatchType = "application/merge-patch+json"
	jsonType       = "application/json"
)

func newService(name, specification string) string {
	return fmt.Sprintf(`{"apiVersion":"v1","kind":"Service","metadata":{"name":%q},"spec":{%s}}`, name, specification)
}

func specPatch(specification string) string { return fmt.Sprintf(`{"spec":{%s}}`, specification) }

// effectsOfWrite returns what a create or update to state f allocated and released, for the history. It also
// applies the change to the client's view of the Service.
func (c *client) effectsOfWrite(o *history.Operation, a check.Response, own *ownedService, f *serviceState, requestedValue string) []history.Effect {
	gains := f.poolsGained(own.heldValues)
	switch {
	case !a.Accepted() && c.wasDown(o.Begin, o.End):
		return nil // the rejection proves nothing: a restarted server may not have loaded its ranges yet
	case !a.Accepted() && requestedValue != "":
		if c.isRequestable(requestedValue) {
			return []history.Effect{history.Refuse(requestedValue, own.name)}
		}
		return nil // the rejection proves nothing: the added ServiceCIDR may not have existed at the time
	case !a.Accepted():
		for _, p := range gains {
			if p.upperBand != nil {
				o.Held = p.requestable
				c.rangeFullCount.Add(1)
				return nil
			}
		}
		return []history.Effect{impossibleEffect(serviceKey(own.name))}
	case a.Service == nil:
		return []history.Effect{impossibleEffect(serviceKey(own.name))}
	}
	before, heldValues := c.historyValue(own), c.valuesHeldBy(a.Service)
	effects := []history.Effect{history.Turn(serviceKey(own.name), before, c.historyValueFor(heldValues))}
	if !f.matchesHeldValues(heldValues, requestedValue) {
		effects = []history.Effect{impossibleEffect(serviceKey(own.name))}
	}
	for _, r := range own.heldValues {
		if !slices.Contains(heldValues, r) {
			effects = append(effects, history.Give(r, own.name))
		}
	}
	for _, r := range heldValues {
		if slices.Contains(own.heldValues, r) {
			continue
		}
		effects = append(effects, history.Take(r, own.name))
		for _, p := range gains {
			if r != requestedValue && p.upperBand != nil && slices.Contains(p.requestable, r) && !slices.Contains(p.upperBand, r) {
				o.Held, o.Fallback = p.upperBand, r
				c.lowerBandCount.Add(1)
			}
		}
	}
	own.state, own.heldValues, own.isGone = f, heldValues, false
	return effects
}

// matchesHeldValues reports whether heldValues contains exactly one value from each pool of f, including requestedValue if that is set.
func (f *serviceState) matchesHeldValues(heldValues []string, requestedValue string) bool {
	if len(heldValues) != len(f.pools) || requestedValue != "" && !slices.Contains(heldValues, requestedValue) {
		return false
	}
	for _, p := range f.pools {
		if !slices.ContainsFunc(heldValues, p.contains) {
			return false
		}
	}
	return true
}

// create creates a Service in state f. The Service requests requestedValue, unless that is empty.
func (c *client) create(ctx context.Context, f *serviceState, requestedValue string) {
	ginkgo.GinkgoHelper()
	own := &ownedService{name: c.servers[0].Name("s"), state: f, isGone: true}
	a, o, died := c.send(ctx, http.MethodPost, c.path(""), jsonType, newService(own.name, f.specJSON(nil, requestedValue)))
	if died {
		own.lostRequest = &lostRequest{o, f, requestedValue}
		c.services = append(c.services, own)
		return
	}
	c.addOperation(o, c.effectsOfWrite(o, a, own, f, requestedValue)...)
	if own.isGone {
		return
	}
	own.createdAt = o.End
	c.services = append(c.services, own)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.serviceNames = append(c.serviceNames, own.name)
}

func (c *client) updateService(ctx context.Context, own *ownedService, f *serviceState, requestedValue string) {
	ginkgo.GinkgoHelper()
	a, o, died := c.send(ctx, http.MethodPatch, c.path(own.name), mergePatchType, specPatch(f.specJSON(own.heldValues, requestedValue)))
	if died {
		own.lostRequest = &lostRequest{o, f, requestedValue}
		return
	}
	c.addOperation(o, c.effectsOfWrite(o, a, own, f, requestedValue)...)
}

func (c *client) delete(ctx context.Context, own *ownedService) {
	ginkgo.GinkgoHelper()
	a, o, died := c.send(ctx, http.MethodDelete, c.path(own.name), "", "")
	if died {
		own.lostRequest = &lostRequest{operation: o}
		return
	}
	if !a.Accepted() {
		c.addOperation(o, impossibleEffect(serviceKey(own.name)))
	} else {
		c.addOperation(o, c.deletionEffects(own)...)
	}
	c.services = slices.DeleteFunc(c.services, func(x *ownedService) bool { return x == own })
}

// deletionEffects returns the history entries for a successful delete: the Service is gone, and its IPs or node ports are free.
func (c *client) deletionEffects(own *ownedService) []history.Effect {
	effects := []history.Effect{history.Turn(serviceKey(own.name), c.historyValue(own), history.Free)}
	for _, r := range own.heldValues {
		effects = append(effects, history.Give(r, own.name))
	}
	return effects
}

func (c *client) readRecentService(ctx context.Context) {
	ginkgo.GinkgoHelper()
	const recentCount = 24
	c.mu.Lock()
	names := c.serviceNames[max(0, len(c.serviceNames)-recentCount):]
	c.mu.Unlock()
	if len(names) == 0 {
		return
	}
	c.read(ctx, names[c.random.IntN(len(names))])
}

// read gets a Service and adds the response to the history. It returns nil if the response has no Service.
func (c *client) read(ctx context.Context, name string) *corev1.Service {
	ginkgo.GinkgoHelper()
	a, o, died := c.send(ctx, http.MethodGet, c.path(name), "", "")
	switch {
	case died:
	case a.Code == http.StatusNotFound:
		c.addOperation(o, history.See(serviceKey(name), history.Free))
	case a.Service == nil:
		c.addOperation(o, impossibleEffect(serviceKey(name)))
	default:
		effects := []history.Effect{history.See(serviceKey(name), c.historyValueOf(a.Service))}
		for _, r := range c.valuesHeldBy(a.Service) {
			effects = append(effects, history.See(r, name))
		}
		c.addOperation(o, effects...)
	}
	return a.Service
}

// list lists the Services, and records the result as one atomic read.
func (c *client) list(ctx context.Context) {
	ginkgo.GinkgoHelper()
	a, o, died := c.send(ctx, http.MethodGet, c.path(""), "", "")
	var list corev1.ServiceList
	if died || json.Unmarshal(a.Body, &list) != nil {
		return
	}
	var effects []history.Effect
	holders := map[string]string{}
	for i := range list.Items {
		svc := &list.Items[i]
		effects = append(effects, history.See(serviceKey(svc.Name), c.historyValueOf(svc)))
		for _, r := range c.valuesHeldBy(svc) {
			if other, twice := holders[r]; twice {
				holders[r] = other + holderSeparator + svc.Name
			} else {
				holders[r] = svc.Name
			}
		}
	}
	for register, holder := range holders {
		effects = append(effects, history.See(register, holder))
	}
	o.Answer += fmt.Sprintf(", %d Services", len(list.Items))
	c.addOperation(o, effects...)
}

// dryRun sends a dry run, which has no effect whatever the response.
func (c *client) dryRun(ctx context.Context, live []*ownedService) {
	ginkgo.GinkgoHelper()
	f := c.randomState()
	method, path, kind, body := http.MethodPost, c.path(""), jsonType, newService(c.servers[0].Name("dry"), f.specJSON(nil, f.requestable.pick(c.random)))
	if len(live) > 0 && c.random.IntN(2) == 0 {
		own := live[c.random.IntN(len(live))]
		method, path, kind, body = http.MethodDelete, c.path(own.name), "", ""
		if f := c.nextState(own); f != nil && c.random.IntN(2) == 0 {
			method, kind, body = http.MethodPatch, mergePatchType, specPatch(f.specJSON(own.heldValues, c.pickValueToRequest(own, f)))
		}
	}
	if _, o, died := c.send(ctx, method, path, kind, body, check.DryRun()); !died {
		c.addOperation(o)
	}
}

func (c *client) toggleAddedCIDR(ctx context.Context) {
	ginkgo.GinkgoHelper()
	if c.addedCIDRName != "" {
		c.removeCIDR(ctx)
		return
	}
	cp := c.servers[0]
	if !cp.Has(spec.ManageServiceCIDRs) || !cp.Claims(spec.FeatureServiceCIDR) || !cp.ServiceCIDRPool().Allows(netip.MustParsePrefix(addedCIDR)) {
		return
	}
	name := cp.Name(cp.Namespace())
	if _, o, died := c.send(ctx, http.MethodPost, check.ServiceCIDRs, jsonType, string(check.ServiceCIDR(name, addedCIDR))); !died {
		c.addOperation(o)
	}
	c.addedCIDRName = name
	ginkgo.DeferCleanup(func(ctx ginkgo.SpecContext) {
		c.servers[len(c.servers)-1].Do(ctx, http.MethodDelete, check.ServiceCIDRs+"/"+name, "", nil)
	})
}

func (c *client) removeCIDR(ctx context.Context) {
	ginkgo.GinkgoHelper()
	if c.addedCIDRName == "" {
		return
	}
	if _, o, died := c.send(ctx, http.MethodDelete, check.ServiceCIDRs+"/"+c.addedCIDRName, "", ""); !died {
		c.addOperation(o)
	}
	c.addedCIDRName = ""
}

// cleanUp finds out whether the unanswered requests took effect, and deletes the client's Services.
func (c *client) cleanUp(ctx context.Context) {
	ginkgo.GinkgoHelper()
	for _, own := range slices.Clone(c.services) {
		if own.lostRequest != nil {
			c.resolveLostRequest(ctx, own)
		}
		if !own.isGone {
			c.delete(ctx, own)
		}
	}
	c.services = nil
}

// resolveLostRequest reads the Service to learn whether its lost request took effect. If not, the values that the request allocated may have leaked.
func (c *client) resolveLostRequest(ctx context.Context, own *ownedService) {
	ginkgo.GinkgoHelper()
	l, before, held := own.lostRequest, c.historyValue(own), own.heldValues
	svc := c.read(ctx, own.name)
	own.lostRequest, own.isGone, own.heldValues = nil, svc == nil, nil
	if svc != nil {
		own.heldValues = c.valuesHeldBy(svc)
	}
	after := c.historyValue(own)
	if after == before {
		switch {
		case l.state == nil: // a delete allocates nothing
		case l.requestedValue != "":
			c.recordPossibleLeak(l.operation.Begin, l.requestedValue)
		default:
			for _, p := range l.state.poolsGained(held) {
				c.recordPossibleLeak(l.operation.Begin, p.requestable...)
			}
		}
		return
	}
	effects := []history.Effect{history.Turn(serviceKey(own.name), before, after)}
	for _, r := range held {
		if !slices.Contains(own.heldValues, r) {
			effects = append(effects, history.Give(r, own.name))
		}
	}
	for _, r := range own.heldValues {
		if !slices.Contains(held, r) {
			effects = append(effects, history.Take(r, own.name))
		}
	}
	c.addOperation(l.operation, effects...)
}
