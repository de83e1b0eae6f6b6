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
	"github.com/service-conformance/conformance/internal/model/history"
)

// client sends one request at a time.
type client struct {
	*Run
	id, server int
	random     *rand.Rand
	own        []*ownedService
	object     string // the name of the ServiceCIDR that this client added, if any
}

// ownedService is a Service that a client created, and the client's view of it.
type ownedService struct {
	name      string
	state     *state
	gone      bool     // whether the Service does not exist
	holds     []string // its cluster IPs or node ports, as register names
	createdAt time.Duration
	lost      *lost // the last request, if its outcome is unknown
}

// lost is a request that got no response.
type lost struct {
	operation *history.Operation
	state     *state // the requested state, or nil for a delete
	wanted    string // the requested cluster IP or node port, if any
}

// value returns the expected value of the Service's register.
func (c *client) value(own *ownedService) string {
	if own.gone {
		return history.Free
	}
	return c.stateOf(own.holds)
}

// send sends a request. died is true if the server was killed meanwhile, so that the outcome is unknown.
func (c *client) send(ctx context.Context, method, path, kind, body string, options ...check.RequestOption) (a check.Response, o *history.Operation, died bool) {
	ginkgo.GinkgoHelper()
	cp := c.servers[c.server]
	if from := c.now(); c.server == 0 && len(c.servers) > 1 && c.wasDown(from, from) {
		cp = c.servers[1] // until the first server is back
	}
	o = &history.Operation{Client: c.id, Begin: c.now()}
	a, err := cp.Ask(check.WithoutDelay(ctx), method, path, kind, []byte(body), options...)
	o.End = c.now()
	o.Command = cp.CommandOf(method, path, kind, []byte(body), options...)
	if err != nil {
		if !c.wasDown(o.Begin, o.End) {
			check.Must(err)
		}
		c.died.Add(1)
		o.End, o.Answer = history.Never, "the API server was down"
		return a, o, true
	}
	o.Answer = c.describeResponse(a)
	return a, o, false
}

// live returns the Services that the client may change: those without a lost request.
func (c *client) live() (live []*ownedService) {
	for _, o := range c.own {
		if o.lost == nil {
			live = append(live, o)
		}
	}
	return live
}

// phaseLength is how many requests each growing or shrinking phase lasts. The phases make the range fill up now and then.
const phaseLength = 300

// step sends one random request.
func (c *client) step(ctx context.Context) {
	ginkgo.GinkgoHelper()
	roll, live := c.random.IntN(100), c.live()
	some := func() *ownedService { return live[c.random.IntN(len(live))] }
	creates := 55 // a roll below this that no earlier case takes is a create
	if c.requests.Load()/phaseLength%2 == 0 {
		creates = 94
	}
	switch now := c.now(); {
	case c.wasDown(now, now):
		// Clients only read while a server restarts. kube-apiserver then compares all addresses and node ports with its Services,
		// and exits after a minute if concurrent creates disturb that. If it sees a Service before its IPAddress, re-creating the
		// IPAddress fails and is not retried (ipallocator/controller/repairip.go, v1.37.1, lines 230-263). It tries to write the
		// node ports only four times within half a second (portallocator/controller/repair.go, lines 99-107).
		c.requests.Add(-1)
		c.get(ctx)
	case roll < 2:
		c.list(ctx)
	case roll < 20:
		c.get(ctx)
	case roll < 22 && c.id == 0 && c.togglesCIDR:
		c.toggleCIDR(ctx)
	case roll < 30 && c.servers[0].Claims(spec.FeatureDryRun):
		c.dryRun(ctx, live)
	case len(live) == 0 || roll < creates && len(live) < c.maxServices:
		f := c.randomState()
		c.create(ctx, f, f.named.pick(c.random))
	case roll < (creates+100)/2:
		own := some()
		if f := c.nextState(own); f != nil && (len(f.gains(own.holds)) == 0 || c.now()-own.createdAt >= c.minAgeForUpdate) {
			c.change(ctx, own, f, c.pickFor(own, f))
		}
	default:
		c.delete(ctx, some())
	}
}

// randomState picks the state of a new Service, by weight.
func (c *client) randomState() *state {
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

// nextState picks a state that the Service can change to, or returns nil if there is none.
func (c *client) nextState(own *ownedService) *state {
	if len(own.state.next) == 0 {
		return nil
	}
	return own.state.next[c.random.IntN(len(own.state.next))]
}

// pickFor picks the value that an update requests, or "". An update that replaces a value has to request the new one.
func (c *client) pickFor(own *ownedService, f *state) string {
	p := f.requestablePool(own.holds)
	if p != nil && len(f.gains(own.holds)) == 0 {
		return p.named[c.random.IntN(len(p.named))]
	}
	return p.pick(c.random)
}

const (
	merge     = "application/merge-patch+json"
	plainJSON = "application/json"
)

func newService(name, specification string) string {
	return fmt.Sprintf(`{"apiVersion":"v1","kind":"Service","metadata":{"name":%q},"spec":{%s}}`, name, specification)
}

func patchTo(specification string) string { return fmt.Sprintf(`{"spec":{%s}}`, specification) }

// writeEffects returns the effects of a create or update to state f, and applies them to the client's view of the Service.
func (c *client) writeEffects(o *history.Operation, a check.Response, own *ownedService, f *state, wanted string) []history.Effect {
	gains := f.gains(own.holds)
	switch {
	case !a.Accepted() && c.wasDown(o.Begin, o.End):
		return nil // a server that has just started may know no range yet
	case !a.Accepted() && wanted != "":
		if c.named(wanted) {
			return []history.Effect{history.Refuse(wanted, own.name)}
		}
		return nil // the added ServiceCIDR may not have existed
	case !a.Accepted():
		for _, p := range gains {
			if p.upper != nil {
				o.Held = p.named
				c.full.Add(1)
				return nil
			}
		}
		return []history.Effect{impossible(service(own.name))}
	case a.Service == nil:
		return []history.Effect{impossible(service(own.name))}
	}
	before, holds := c.value(own), c.holds(a.Service)
	effects := []history.Effect{history.Turn(service(own.name), before, c.stateOf(holds))}
	if !f.has(holds, wanted) {
		effects = []history.Effect{impossible(service(own.name))}
	}
	for _, r := range own.holds {
		if !slices.Contains(holds, r) {
			effects = append(effects, history.Give(r, own.name))
		}
	}
	for _, r := range holds {
		if slices.Contains(own.holds, r) {
			continue
		}
		effects = append(effects, history.Take(r, own.name))
		for _, p := range gains {
			if r != wanted && p.upper != nil && slices.Contains(p.named, r) && !slices.Contains(p.upper, r) {
				o.Held, o.Fallback = p.upper, r
				c.lower.Add(1)
			}
		}
	}
	own.state, own.holds, own.gone = f, holds, false
	return effects
}

// has reports whether holds has one value from each pool of the state, including wanted if that is set.
func (f *state) has(holds []string, wanted string) bool {
	if len(holds) != len(f.pools) || wanted != "" && !slices.Contains(holds, wanted) {
		return false
	}
	for _, p := range f.pools {
		if !slices.ContainsFunc(holds, p.has) {
			return false
		}
	}
	return true
}

// create creates a Service in state f that requests wanted, unless that is empty.
func (c *client) create(ctx context.Context, f *state, wanted string) {
	ginkgo.GinkgoHelper()
	own := &ownedService{name: c.servers[0].Name("s"), state: f, gone: true}
	a, o, died := c.send(ctx, http.MethodPost, c.path(""), plainJSON, newService(own.name, f.set(nil, wanted)))
	if died {
		own.lost = &lost{o, f, wanted}
		c.own = append(c.own, own)
		return
	}
	c.add(o, c.writeEffects(o, a, own, f, wanted)...)
	if own.gone {
		return
	}
	own.createdAt = o.End
	c.own = append(c.own, own)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.names = append(c.names, own.name)
}

// change updates a Service to state f.
func (c *client) change(ctx context.Context, own *ownedService, f *state, wanted string) {
	ginkgo.GinkgoHelper()
	a, o, died := c.send(ctx, http.MethodPatch, c.path(own.name), merge, patchTo(f.set(own.holds, wanted)))
	if died {
		own.lost = &lost{o, f, wanted}
		return
	}
	c.add(o, c.writeEffects(o, a, own, f, wanted)...)
}

func (c *client) delete(ctx context.Context, own *ownedService) {
	ginkgo.GinkgoHelper()
	a, o, died := c.send(ctx, http.MethodDelete, c.path(own.name), "", "")
	if died {
		own.lost = &lost{operation: o}
		return
	}
	if !a.Accepted() {
		c.add(o, impossible(service(own.name)))
	} else {
		c.add(o, c.deletionEffects(own)...)
	}
	c.own = slices.DeleteFunc(c.own, func(x *ownedService) bool { return x == own })
}

// deletionEffects returns the effects of deleting a Service: it disappears and releases its values.
func (c *client) deletionEffects(own *ownedService) []history.Effect {
	effects := []history.Effect{history.Turn(service(own.name), c.value(own), history.Free)}
	for _, r := range own.holds {
		effects = append(effects, history.Give(r, own.name))
	}
	return effects
}

// get reads one of the Services that any client created recently.
func (c *client) get(ctx context.Context) {
	ginkgo.GinkgoHelper()
	const recentCount = 24
	c.mu.Lock()
	names := c.names[max(0, len(c.names)-recentCount):]
	c.mu.Unlock()
	if len(names) == 0 {
		return
	}
	c.read(ctx, names[c.random.IntN(len(names))])
}

// read gets a Service and records what it saw. It returns nil if the response has no Service.
func (c *client) read(ctx context.Context, name string) *corev1.Service {
	ginkgo.GinkgoHelper()
	a, o, died := c.send(ctx, http.MethodGet, c.path(name), "", "")
	switch {
	case died:
	case a.Code == http.StatusNotFound:
		c.add(o, history.See(service(name), history.Free))
	case a.Service == nil:
		c.add(o, impossible(service(name)))
	default:
		effects := []history.Effect{history.See(service(name), c.stored(a.Service))}
		for _, r := range c.holds(a.Service) {
			effects = append(effects, history.See(r, name))
		}
		c.add(o, effects...)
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
		effects = append(effects, history.See(service(svc.Name), c.stored(svc)))
		for _, r := range c.holds(svc) {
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
	c.add(o, effects...)
}

// dryRun sends a dry run, which has no effect whatever the response.
func (c *client) dryRun(ctx context.Context, live []*ownedService) {
	ginkgo.GinkgoHelper()
	f := c.randomState()
	method, path, kind, body := http.MethodPost, c.path(""), plainJSON, newService(c.servers[0].Name("dry"), f.set(nil, f.named.pick(c.random)))
	if len(live) > 0 && c.random.IntN(2) == 0 {
		own := live[c.random.IntN(len(live))]
		method, path, kind, body = http.MethodDelete, c.path(own.name), "", ""
		if f := c.nextState(own); f != nil && c.random.IntN(2) == 0 {
			method, kind, body = http.MethodPatch, merge, patchTo(f.set(own.holds, c.pickFor(own, f)))
		}
	}
	if _, o, died := c.send(ctx, method, path, kind, body, check.DryRun()); !died {
		c.add(o)
	}
}

// toggleCIDR creates the added ServiceCIDR, or deletes it if it exists.
func (c *client) toggleCIDR(ctx context.Context) {
	ginkgo.GinkgoHelper()
	if c.object != "" {
		c.removeCIDR(ctx)
		return
	}
	cp := c.servers[0]
	if !cp.Has(spec.ManageServiceCIDRs) || !cp.Claims(spec.FeatureServiceCIDR) || !cp.ServiceCIDRPool().Allows(netip.MustParsePrefix(addedCIDR)) {
		return
	}
	name := cp.Name(cp.Namespace())
	if _, o, died := c.send(ctx, http.MethodPost, check.ServiceCIDRs, plainJSON, string(check.ServiceCIDR(name, addedCIDR))); !died {
		c.add(o)
	}
	c.object = name
	ginkgo.DeferCleanup(func(ctx ginkgo.SpecContext) {
		c.servers[len(c.servers)-1].Do(ctx, http.MethodDelete, check.ServiceCIDRs+"/"+name, "", nil)
	})
}

func (c *client) removeCIDR(ctx context.Context) {
	ginkgo.GinkgoHelper()
	if c.object == "" {
		return
	}
	if _, o, died := c.send(ctx, http.MethodDelete, check.ServiceCIDRs+"/"+c.object, "", ""); !died {
		c.add(o)
	}
	c.object = ""
}

// cleanUp resolves the lost requests, and deletes the client's Services.
func (c *client) cleanUp(ctx context.Context) {
	ginkgo.GinkgoHelper()
	for _, own := range slices.Clone(c.own) {
		if own.lost != nil {
			c.resolve(ctx, own)
		}
		if !own.gone {
			c.delete(ctx, own)
		}
	}
	c.own = nil
}

// resolve reads the Service to learn the effects of a lost request. Values that an unpersisted request allocated may leak until repaired.
func (c *client) resolve(ctx context.Context, own *ownedService) {
	ginkgo.GinkgoHelper()
	l, before, held := own.lost, c.value(own), own.holds
	svc := c.read(ctx, own.name)
	own.lost, own.gone, own.holds = nil, svc == nil, nil
	if svc != nil {
		own.holds = c.holds(svc)
	}
	after := c.value(own)
	if after == before {
		switch {
		case l.state == nil: // a delete allocates nothing
		case l.wanted != "":
			c.mayLeak(l.operation.Begin, l.wanted)
		default:
			for _, p := range l.state.gains(held) {
				c.mayLeak(l.operation.Begin, p.named...)
			}
		}
		return
	}
	effects := []history.Effect{history.Turn(service(own.name), before, after)}
	for _, r := range held {
		if !slices.Contains(own.holds, r) {
			effects = append(effects, history.Give(r, own.name))
		}
	}
	for _, r := range own.holds {
		if !slices.Contains(held, r) {
			effects = append(effects, history.Take(r, own.name))
		}
	}
	c.add(l.operation, effects...)
}
