package engine

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	"github.com/service-conformance/conformance/internal/model/scenario/histories"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
	"github.com/service-conformance/conformance/internal/model/sessions"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// member is a scenario in a batch. The members of a batch move from state to state together, and share each wait.
type member struct {
	scenario.Scenario
	placement *scenario.Placement
	// control is set for a plain Service that only shows that the proxies have caught up.
	control bool
	// previous has the backend that last answered each probe.
	previous map[scenario.Probe]int
	// rejected is set once the API server has rejected a state.
	rejected bool
	// stopped is set once a probe has failed, and findings says which.
	stopped  bool
	findings []finding
	// failed has the probes that are not sent again.
	failed []scenario.Probe
}

// goesOnTo reports whether the member has a state with an index. An epilogue presumes that all before it worked,
// except that a deletion must work after a failed SHOULD or a known deviation.
func (m *member) goesOnTo(index int) bool {
	switch {
	case index >= len(m.States) || m.rejected:
		return false
	case m.States[index].Epilogue && len(m.failed) > 0:
		return !slices.ContainsFunc(m.findings, func(f finding) bool { return spec.Default().Get(f.requirement).Level == spec.Must && !f.known() }) &&
			slices.ContainsFunc(m.States[index:], func(s scenario.State) bool { return s.Service(0) == nil })
	}
	return !m.stopped
}

// sends reports whether a probe of a state still means something, after what has failed so far.
func (m *member) sends(state *scenario.State, p scenario.Probe) bool {
	switch {
	case m.rejected || slices.Contains(m.failed, p):
		return false
	case state.Epilogue && len(m.failed) > 0:
		return state.Service(p.Service) == nil
	}
	return !m.stopped
}

// lostRace reports whether a hand-over has failed, other than as a known deviation.
func (m *member) lostRace() bool {
	return slices.ContainsFunc(m.findings, func(f finding) bool { return f.requirement == spec.ProxyServiceRemoved && !f.known() })
}

// change says what the state with an index does to Service 0, unless that is an update or its first creation.
func (m *member) change(index int) string {
	if index == 0 {
		return ""
	}
	was, is := m.States[index-1].Service(0), m.States[index].Service(0)
	switch {
	case was != nil && is == nil:
		return "was deleted"
	case was == nil && is != nil && m.States[0].Service(0) != nil:
		return "was deleted earlier and created again"
	case was != nil && was.Incarnation != is.Incarnation:
		return "was deleted and created again at once"
	}
	return ""
}

// finding is a failed probe, in a scenario that ends with it and has no other.
type finding struct {
	scenario    scenario.Scenario
	requirement spec.ID
	table       string
	control     bool
	// seen is the probe's result, and placement has the names and numbers that go with it.
	seen      verdict.Case
	placement *scenario.Placement
	// passing are variants of the scenario that lack something, and pass.
	passing []scenario.Scenario
	notes   []string
	// unanswered is set if no backend answered, and passesAlone if the scenario does not fail on its own.
	unanswered, passesAlone bool
	// unreduced is set if shrinking stopped before the scenario was minimal.
	unreduced bool
	// repeats is set if the scenario passes without the trigger of another failure.
	repeats bool
}

func (f *finding) note(text string) {
	f.table, f.notes = f.table+"\n"+text, append(slices.Clip(f.notes), text)
}

// phase is 0 for a failure of the planned change, and 1 for one after a later deletion or repetition.
func (f *finding) phase() int {
	if f.scenario.States[len(f.scenario.States)-1].Epilogue {
		return 1
	}
	return 0
}

func (st *Stage) member(s scenario.Scenario, control bool) *member {
	st.slots++
	return &member{Scenario: s, placement: st.env.Place(st.slots, s), control: control, previous: map[scenario.Probe]int{}}
}

// test runs scenarios side by side. A probe that expects no answer would pass before the proxies have seen its Service,
// so a plain Service is created after the others. After a single update there is none, because the sync that it causes
// could hide that the update was missed.
func (st *Stage) test(ctx context.Context, scenarios []scenario.Scenario, controlEveryState bool) (findings []finding) {
	ginkgo.GinkgoHelper()
	var batch []*member
	for _, s := range scenarios {
		if st.aroundWrites != nil {
			s.States = s.States[len(s.States)-1:]
		}
		batch = append(batch, st.member(s, false))
	}
	batch = append(batch, st.member(coverage.PlainIn(st.families, false), true))
	if controlEveryState && slices.ContainsFunc(batch, func(m *member) bool { return len(m.States) > 1 && !m.States[1].Epilogue }) {
		batch = append(batch, st.member(coverage.PlainIn(st.families, true), true))
	}
	st.play(ctx, batch, true, func(what string, trials []trial) []check.Observation {
		return st.awaitAndTime(ctx, what, trials)
	})
	for _, m := range batch {
		findings = append(findings, m.findings...)
	}
	return findings
}

// await waits until all trials hold. Those that show a known deviation, or repeat a failure, get a quarter of the time.
func (st *Stage) await(ctx context.Context, what string, trials []trial) []check.Observation {
	ginkgo.GinkgoHelper()
	failed := st.alreadyFailed()
	repeats := func(t *trial, id spec.ID) bool { return !t.control && failed.repeatedBy(t.probe, id) != "" }
	if !slices.ContainsFunc(trials, func(t trial) bool {
		return slices.ContainsFunc(t.requirements, func(id spec.ID) bool { return t.knownToBreak(id) || repeats(&t, id) })
	}) {
		return st.net.Await(ctx, what, st.bound, casesOf(trials)...)
	}
	return st.net.AwaitUnless(ctx, what, st.bound, func(i int, o check.Observation) bool {
		t := &trials[i]
		return repeats(t, t.broken(o.Outcomes)) || t.showsKnownBug(o)
	}, casesOf(trials)...)
}

// play takes a batch through its states, and deletes it. Unless counts is set, the results only serve a diagnosis.
func (st *Stage) play(ctx context.Context, batch []*member, counts bool, observe func(what string, trials []trial) []check.Observation) {
	ginkgo.GinkgoHelper()
	for index := 0; ; index++ {
		active := slices.DeleteFunc(slices.Clone(batch), func(m *member) bool { return !m.goesOnTo(index) })
		if len(active) == 0 {
			break
		}
		if idle := slices.MaxFunc(active, func(a, b *member) int { return cmp.Compare(a.IdleBefore(index), b.IdleBefore(index)) }).IdleBefore(index); idle > 0 {
			st.others.endBatch() // no document promises that an idle connection lasts
			st.net.Pass(ctx, idle)
		}
		write := func() {
			for _, m := range active {
				// Another client may take an address between its release and the request for it.
				state := &m.States[index]
				if m.rejected = !st.apply(ctx, m.placement, index, counts && !st.derived && !state.Epilogue && !state.Contends()); m.rejected && counts {
					st.skipped += max(1, len(state.Probes))
				} else if counts {
					st.handOvers += histories.HandOvers(m.Scenario, index)
				}
			}
		}
		switch {
		case st.aroundWrites != nil && !batch[0].control:
			st.aroundWrites(write)
		case st.env.Node != nil && !active[0].control:
			check.Must(st.env.Node.Apply(ctx, active[0].Scenario, index, write))
		default:
			write()
		}
		what := "the objects are created"
		if index > 0 {
			what = "the objects are updated"
		}
		if index > 0 && slices.ContainsFunc(active, func(m *member) bool { return m.change(index) != "" }) {
			what = "Services are updated, deleted or created again"
		}
		// Traffic that keeps its source port comes second, because nodes may remember an attempt from before the change.
		for _, flows := range []bool{false, true} {
			trials := st.trials(batch, active, index, flows, counts)
			if len(trials) > 0 || !flows { // an observer may have to wait for a state that has no probes
				for i, o := range observe(what, trials) {
					st.record(ctx, &trials[i], o, index, counts)
				}
			}
		}
		if counts {
			if index == 0 {
				st.others.watchService(ctx, batch[slices.IndexFunc(batch, func(m *member) bool { return m.control })])
			}
			st.others.look(ctx, what, func() []string { return st.servicesOf(active, index) })
		}
		if counts && st.copies > 1 && slices.ContainsFunc(active, (*member).lostRace) { // each further loss would cost another full wait
			break
		}
		// If a backend answered some probe of a new Service, only certain paths are broken. The others can still test its updates.
		for _, m := range active {
			if index == 0 && !m.control && len(m.failed) > 0 && len(m.previous) > 0 {
				m.stopped = false
			}
		}
	}
	st.others.endBatch()
	for _, m := range batch {
		check.Must(m.placement.Remove(ctx))
	}
}

// briefRequests is the number of requests of a brief probe.
const briefRequests = 2

// trial is a probe that is being sent.
type trial struct {
	*member
	probe scenario.Probe
	// violation returns the requirement that outcomes break, or "".
	violation func(outcomes []candidate.Outcome, complete bool) spec.ID
	// requirements are those that violation can return.
	requirements []spec.ID
	// session is set if its affinity timeout is watched too.
	session *sessions.Session
	check.Case
}

// broken returns the requirement that the outcomes of a failed trial break.
func (t *trial) broken(outcomes []candidate.Outcome) spec.ID {
	if id := cmp.Or(t.violation(outcomes, false), t.violation(outcomes, true)); id != "" || t.session == nil {
		return id
	}
	if t.session.Timeout == time.Duration(corev1.DefaultClientIPServiceAffinitySeconds)*time.Second {
		return spec.ProxyAffinityTimeoutDefault
	}
	return spec.ProxyAffinityTimeout
}

func (t *trial) knownToBreak(id spec.ID) bool {
	return !t.control && (check.KnownToBreak(id) || check.KnownToBreak(oracle.OutsideCore(t.probe, id)))
}

// showsKnownBug reports whether the failure of a trial is a known deviation.
func (t *trial) showsKnownBug(o check.Observation) bool {
	id := t.broken(o.Outcomes)
	o.Case.Facts.Breaks = id
	return !t.control && id != "" && o.Known(oracle.OutsideCore(t.probe, id))
}

func casesOf(trials []trial) []check.Case {
	cases := make([]check.Case, len(trials))
	for i := range trials {
		cases[i] = trials[i].Case
	}
	return cases
}

func (st *Stage) trials(batch, active []*member, index int, flows, counts bool) (trials []trial) {
	ginkgo.GinkgoHelper()
	for _, m := range active {
		for _, p := range m.States[index].Probes {
			if (p.Flow || p.SamePort) != flows || !m.sends(&m.States[index], p) {
				continue
			}
			out, specified := st.cluster.Expect(m.Scenario, index, p)
			probe, exists := m.placement.Probe(p)
			if !specified || !exists || p.Former && slices.ContainsFunc(batch, func(other *member) bool { return other.placement.Claims(probe) }) {
				continue
			}
			previous, answered := m.previous[p]
			if !st.canSend(p, &out) || out.SameBackend && !answered {
				if counts {
					st.skipped++
				}
				continue
			}
			t := trial{member: m, probe: p, violation: st.judge(&out, &probe, st.env.Family(p.Family), previous), requirements: out.Requirements()}
			t.session = st.sessionOf(m, m.States[index].Service(p.Service), p, &out)
			want := check.Want{Met: func(os []candidate.Outcome) bool { return t.violation(os, true) == "" }}
			want.Still = &check.Want{Met: func(os []candidate.Outcome) bool { return t.violation(os, false) == "" }}
			want.Text, want.Shots = st.describe(&out, previous)
			want.AboutSource, want.AboutPort = out.KeepsSource, out.Port != scenario.BackendPort && out.Backends != 0
			if p.Brief {
				want.Shots = min(want.Shots, briefRequests)
			}
			if p.Wire != "" {
				want.Text, want.Shots = want.Text+", then "+p.Wire.Expectation(), 1
			}
			if change := m.change(index); change != "" && p.Service == 0 {
				want.Text += ", as the Service " + change
			} else if change != "" && !st.ofHistories {
				want.Text += ", after another Service on that address or with those backends " + change
			}
			// A load balancer's client may have no route to a pod for a control. It was answered just before the deletion.
			want.Silent = out.Backends == 0 && out.Health == 0 && !(probe.From.Balanced && m.States[index].Service(p.Service) == nil)
			if p.SamePort && probe.Protocol == corev1.ProtocolTCP {
				probe.SourcePort = st.sourcePort(&probe)
			}
			t.Case = check.Case{
				From: probe.From, To: probe.To, Protocol: probe.Protocol, Path: probe.Path, Connection: probe.Connection, Unconnected: probe.Unconnected,
				SourcePort: probe.SourcePort, Wire: probe.Wire, ToExternalIP: p.To == scenario.ToExternal, Want: want,
			}
			trials = append(trials, t)
		}
	}
	return trials
}

func (st *Stage) record(ctx context.Context, t *trial, o check.Observation, index int, counts bool) {
	ginkgo.GinkgoHelper()
	switch {
	case o.Failure != "":
		requirement := t.broken(o.Outcomes)
		pinned := index > 0 && o.Case.Facts.When.Get("sessionAffinity") == "ClientIP"
		if id := spec.ProxyAffinityBackendLost; st.net.CanTest(id) &&
			(requirement == spec.ProxyEndpointRemoved && o.Case.Facts.Evident() == id || requirement == spec.ProxyTerminatingAvoided && pinned) {
			requirement = id // shrinking shows whether it also fails without affinity
		}
		if st.subject != "" && !st.net.CanTest(requirement) {
			requirement = st.subject
		}
		f := finding{
			scenario: t.Focus(index, t.probe), requirement: requirement, table: o.Failure, control: t.control, seen: t.described(o.Case, index, requirement), placement: t.placement,
			unanswered: !slices.ContainsFunc(o.Outcomes, func(o candidate.Outcome) bool { return o.Result == candidate.Answered }),
		}
		overwritten, err := t.placement.StatusOverwritten(ctx, t.probe.Service)
		if check.Must(err); overwritten && t.probe.To == scenario.ToIngress { // not the proxy's fault
			f.requirement = spec.ProxyLoadBalancerClassIgnored
			f.note("something replaced status.loadBalancer.ingress, although nothing implements the Service's loadBalancerClass")
		}
		t.stopped, t.findings = true, append(t.findings, f)
		t.failed = append(t.failed, t.probe)
		return
	case len(o.Outcomes) > 0 && st.backendOf(&o.Outcomes[0]) >= 0:
		t.previous[t.probe] = st.backendOf(&o.Outcomes[0])
		if counts && t.SourcePort != 0 && t.previous[t.probe] < scenario.Backends {
			st.others.revisit(ctx, t, &o.Outcomes[0], st.env.Backends[t.previous[t.probe]])
		}
	}
	switch {
	case !counts || t.control:
	case o.Outcomes == nil:
		st.skipped++
	case t.States[index].Epilogue:
		st.later++
	case index == len(t.States)-1 || t.States[index+1].Epilogue:
		st.held++
	}
}

// backendOf returns the number of the backend that answered, or -1.
func (st *Stage) backendOf(o *candidate.Outcome) int {
	backend, _ := st.env.Answerer(o)
	return backend
}

func (st *Stage) judge(out *oracle.Outcome, probe *candidate.Probe, family corev1.IPFamily, previous int) func([]candidate.Outcome, bool) spec.ID {
	ginkgo.GinkgoHelper()
	kept := func(o *candidate.Outcome) bool {
		return !slices.Contains(kit.NodeAddresses(st.net), o.Source.Addr().Unmap())
	}
	if out.KeepsSource && !probe.From.Balanced { // the address of a load balancer's client cannot be looked up
		own := st.env.AddressOf(probe.From, family)
		kept = func(o *candidate.Outcome) bool { return o.Source.Addr().Unmap() == own }
	}
	return func(outcomes []candidate.Outcome, complete bool) spec.ID {
		answers := make([]oracle.Answer, len(outcomes))
		for i := range outcomes {
			o := &outcomes[i]
			answers[i].Backend, answers[i].Port = st.env.Answerer(o)
			answers[i].SourceKept, answers[i].Mishap = out.KeepsSource && kept(o), o.Mishap != ""
			if o.HTTP != nil {
				answers[i].Status = o.HTTP.Code
			}
		}
		return out.Violation(answers, previous, complete)
	}
}

const fromClient = ", seen from the client's address"

// describe returns the text of an outcome, and the number of requests that it takes to test it.
func (st *Stage) describe(out *oracle.Outcome, previous int) (text string, requests int) {
	var pods []candidate.Pod
	var names []string
	for b, pod := range st.env.Backends {
		if out.Backends.Has(b) && (!out.SameBackend || b == previous) {
			pods, names = append(pods, pod), append(names, pod.Name)
		}
	}
	// These many requests find a wrong backend that gets half of the traffic.
	text, requests = "answered by ", check.TrialsUntil(0.5)
	switch {
	case out.Health != 0:
		return fmt.Sprintf("HTTP %d", out.Health), 1
	case out.Backends == 0:
		return "not answered by any backend", 1
	case out.SameBackend:
		text = "still answered by "
	case out.Affinity:
		text = "always answered by the same pod among "
	case out.Each:
		text, requests = "answered by each of ", check.AnsweredByEach(pods...).Shots
	}
	port := out.Port
	if out.Backends>>scenario.Backends != 0 {
		port = st.env.HostPort
	}
	text += fmt.Sprintf("%s on %d", strings.Join(names, ", "), port)
	if out.KeepsSource {
		text += fromClient
	}
	return text, requests
}
