package reproducer

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

type writer struct {
	*plan
	lines []string
	used  map[*variable]bool
	names map[*variable]string
	count map[kind]int
	// counter stands for the number in the names of a loop's objects.
	counter *variable
	// nodes are the recorded nodes that the script needs, and pending the pods that it has not waited for yet.
	nodes   []string
	pending []*step
	hosts   map[string]bool // the nodes that have a client in their host network
}

// maxWait bounds how long a script retries, in seconds.
const maxWait = 60

func (w *writer) line(format string, args ...any) {
	w.lines = append(w.lines, fmt.Sprintf(format, args...))
}

func (w *writer) name(v *variable) string {
	if w.names[v] == "" {
		w.count[v.kind]++
		w.names[v] = fmt.Sprint(v.kind, w.count[v.kind])
	}
	return w.names[v]
}

func (p *plan) write() string {
	w := &writer{plan: p, used: map[*variable]bool{}, names: map[*variable]string{}, count: map[kind]int{}, hosts: map[string]bool{}}
	w.counter = p.bind(variable{})
	w.names[w.counter], w.names[p.bound[p.Namespaces[0]]], w.count[namespace] = "i", "ns", 1
	for _, s := range p.steps {
		for _, v := range p.uses(s) {
			w.used[v] = true
		}
	}
	w.preconditions()
	for i := 0; i < len(p.steps); i++ {
		s := p.steps[i]
		if s.Pod == nil || s.Pod.Action != transcript.Start {
			w.awaitPods()
		}
		if len(w.pending) == 0 {
			w.line("")
		}
		switch {
		case s.Request != nil:
			i += w.requests(p.steps[i:]) - 1
		case s.Pod != nil:
			w.pod(s)
		case s.probe != nil:
			w.probe(s)
		default:
			w.line("sleep %d", max(0, s.Seconds))
		}
	}
	return strings.ReplaceAll("  "+strings.Join(w.lines, "\n  ")+"\n", "\n  \n", "\n\n")
}

func (w *writer) preconditions() {
	if risk := w.risk(); risk != "" {
		w.line("need_test_cluster %s", quote(risk))
	}
	if oldest, newest := minorVersions(w.Versions); oldest > 0 || newest < newestMinor {
		w.line("need_minor_version %d %d", oldest, newest)
	}
	traffic := w.steps[len(w.steps)-1].probe != nil
	var families, cidrs []string
	for _, cidr := range w.cidrs {
		families, cidrs = append(families, familyOf(cidr.Addr())), append(cidrs, cidr.String())
	}
	switch {
	case w.needs == transcript.SameFamilies:
		w.line("need_families %s", strings.Join(families, ","))
	case w.needs != transcript.AnyCluster:
		w.line("need_service_cidrs %s", strings.Join(cidrs, ","))
	case traffic:
		w.line("need_families '%s*'", families[0])
	}
	if w.needs == transcript.EmptyRanges {
		w.line("need_no_other_services")
	}
	for i, name := range w.Namespaces {
		v := w.bound[name]
		if i > 0 && w.used[v] {
			w.line("%s=$ns-%d", w.name(v), i+1)
		}
		if i == 0 || w.used[v] {
			w.createNamespace(v, traffic)
		}
	}
	if slices.ContainsFunc(w.steps, func(s *step) bool { return strings.Contains(string(s.body), "finalizers") }) {
		w.line("before_cleanup=drop_finalizers")
	}
	if slices.ContainsFunc(w.steps, func(s *step) bool {
		_, ports := w.literals(s)
		return len(ports) > 0 || slices.ContainsFunc(s.bands, func(b band) bool { return b.kind == nodePort })
	}) || w.needs == transcript.EmptyRanges && w.nodePorts != spec.DefaultNodePorts {
		w.line("need_node_ports %s", w.nodePorts)
	}
	if traffic {
		w.podSettings()
		w.chooseNodes()
	}
}

// newestMinor stands for every future minor version of Kubernetes.
const newestMinor = 99

// minorVersions returns the oldest and newest minor version of Kubernetes 1 that meet all constraints.
func minorVersions(constraints []string) (oldest, newest int) {
	oldest = -1
	for minor := range newestMinor + 1 {
		if slices.ContainsFunc(constraints, func(c string) bool {
			admits, err := spec.ParseVersions(c)
			return err == nil && !admits(fmt.Sprintf("v1.%d.99", minor))
		}) {
			continue
		}
		newest = minor
		if oldest < 0 {
			oldest = minor
		}
	}
	return oldest, newest
}

// Loops have a body of at most maxPeriod requests, and at least minRounds rounds.
const (
	maxPeriod = 4
	minRounds = 3
)

// serialNumber matches the number at the end of an object's name.
var serialNumber = regexp.MustCompile(`[a-z]-([1-9]\d*)$`)

// requests writes the first step, or a loop that starts with it. It returns how many steps it has written.
func (w *writer) requests(steps []*step) int {
	first, numbered := 1, false
	if m := serialNumber.FindStringSubmatch(steps[0].object); m != nil {
		first, _ = strconv.Atoi(m[1]) // digits
		numbered = true
	}
	for period := 1; period <= maxPeriod; period++ {
		body, rounds := w.round(steps, period, 0, first), 1
		for body != nil && slices.Equal(body, w.round(steps, period, rounds, first+rounds)) {
			rounds++
		}
		if rounds >= minRounds && (numbered || period*rounds > 2*maxPeriod) {
			w.line("for i in {%d..%d}; do", first, first+rounds-1)
			for _, line := range body {
				w.line("  %s", line)
			}
			w.line("done")
			return period * rounds
		}
	}
	w.lines = append(w.lines, w.request(steps[0])...)
	return 1
}

// round returns the commands of one round of a loop whose counter is serial, or nil if its steps cannot be in a loop.
func (w *writer) round(steps []*step, period, round, serial int) (lines []string) {
	if (round+1)*period > len(steps) {
		return nil
	}
	number := regexp.MustCompile(fmt.Sprintf(`([a-z]-)%d(["/?]|$)`, serial))
	counted := func(t template) template {
		return template(number.ReplaceAllString(string(t), "${1}"+string(w.counter.reference())+"${2}"))
	}
	for _, s := range steps[round*period : (round+1)*period] {
		if s.Request == nil || len(s.expect) > 0 || len(w.captures(s)) > 0 || len(w.firstNamed(s)) > 0 {
			return nil
		}
		inLoop := *s
		inLoop.target, inLoop.body = counted(s.target), counted(s.body)
		lines = append(lines, w.request(&inLoop)...)
	}
	return lines
}

// captures returns the variables of a step that later ones need.
func (w *writer) captures(s *step) []*variable {
	return slices.DeleteFunc(slices.Clone(w.variables), func(v *variable) bool { return v.step != s || !w.used[v] })
}

// firstNamed returns those addresses and node ports of the last request that first appear literally in s. If another
// Service already has one of them, a correct server would look wrong.
func (p *plan) firstNamed(s *step) []string {
	named := func(s *step) []string {
		addresses, ports := p.literals(s)
		return append(addresses, ports...)
	}
	return slices.DeleteFunc(named(p.steps[len(p.steps)-1]), func(value string) bool {
		a, err := netip.ParseAddr(value)
		ofAPIServer := err == nil && a == p.cidrs[0].Addr().Next()
		port, _ := strconv.Atoi(value)
		return ofAPIServer || err != nil && (port < p.nodePorts.First || port > p.nodePorts.Last) || p.steps[slices.IndexFunc(p.steps, func(other *step) bool { return slices.Contains(named(other), value) })] != s
	})
}

func (w *writer) request(s *step) (lines []string) {
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	if values := w.firstNamed(s); len(values) > 0 {
		add("need_unused %s", strings.Join(values, " "))
	}
	q := s.Request
	args := []string{w.word(s.target), w.word(s.body), quote(q.ContentType), quote(q.Accept)}
	switch {
	case q.Accept != "":
	case q.Body == "" && q.ContentType == "":
		args = args[:1]
	case q.Body != "" && q.ContentType == "application/json":
		args = args[:2]
	default:
		args = args[:3]
	}
	add("request %s %s", q.Method, strings.Join(args, " "))
	outcome, wait := map[bool]string{true: "accepted", false: "rejected"}[s.recorded.Accepted()], min(s.Seconds, maxWait)
	switch {
	case len(s.expect) > 0:
	case s.fork:
		add("is_%s || passed %s", outcome, quote("this server answers in another way that is correct, and the bug cannot follow"))
	case wait > 0:
		add("until is_%s; do retry %d || setup_failed; done", outcome, wait)
	default:
		add("is_%s || setup_failed", outcome)
	}
	for _, v := range w.captures(s) {
		add("capture %s %s", w.name(v), quote(v.path))
	}
	for _, b := range s.bands {
		add("expect_between %s %s %s || bug", quote(b.path), b.first, b.last)
	}
	if len(s.expect) == 0 {
		if wait > 0 && q.Method == http.MethodGet {
			add("pause %d # the check waited for this object to change", min(wait, 5))
		}
		return lines
	}
	if s.note != "" {
		add("%s", comment(s.note))
	}
	var conditions []string
	for _, c := range s.expect {
		conditions = append(conditions, fmt.Sprintf("expect %s %s %s", quote(c.Subject), quote(string(c.Operator)), cmp.Or(w.word(template(c.Value)), "''")))
	}
	all := strings.Join(conditions, map[bool]string{true: " ||\n    ", false: " &&\n    "}[s.anyOf])
	if wait > 0 {
		add("until %s; do retry %d || bug; done", all, wait)
	} else {
		add("%s || bug", all)
	}
	return lines
}
