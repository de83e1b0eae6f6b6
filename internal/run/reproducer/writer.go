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
	"github.com/service-conformance/conformance/internal/util/kubeversion"
)

type scriptWriter struct {
	*plan
	lines         []string
	usedVariables map[*variable]bool
	variableNames map[*variable]string
	countByKind   map[valueKind]int
	// loopCounter is the shell loop variable $i, which replaces the number in object names inside a loop.
	loopCounter *variable
}

const maxRetrySeconds = 60

func (w *scriptWriter) writeLine(format string, args ...any) {
	w.lines = append(w.lines, fmt.Sprintf(format, args...))
}

func (w *scriptWriter) variableName(v *variable) string {
	if w.variableNames[v] == "" {
		w.countByKind[v.kind]++
		w.variableNames[v] = fmt.Sprint(v.kind, w.countByKind[v.kind])
	}
	return w.variableNames[v]
}

// mainFunctions returns the function main, and for traffic also the function steps, which main repeats.
func (p *plan) mainFunctions() string {
	w := &scriptWriter{plan: p, usedVariables: map[*variable]bool{}, variableNames: map[*variable]string{}, countByKind: map[valueKind]int{}}
	w.loopCounter = p.addVariable(variable{})
	w.variableNames[w.loopCounter], w.variableNames[p.variableByValue[p.Namespaces[0]]], w.countByKind[namespace] = "i", "ns", 1
	for _, s := range p.steps {
		for _, v := range p.variablesIn(s) {
			w.usedVariables[v] = true
		}
	}
	w.writePreconditions()
	if len(p.Nodes) > 0 {
		return w.trafficFunctions()
	}
	for i := 0; i < len(p.steps); {
		w.writeLine("")
		i += w.writeRequests(p.steps[i:])
	}
	return w.function("main")
}

// function returns the lines so far as a shell function, and begins the next.
func (w *scriptWriter) function(name string) string {
	body := strings.ReplaceAll("  "+strings.Join(w.lines, "\n  ")+"\n", "\n  \n", "\n\n")
	w.lines = nil
	return name + "() {\n" + body + "}\n"
}

func (w *scriptWriter) writePreconditions() {
	if risk := w.disruptionRisk(); risk != "" {
		w.writeLine("need_test_cluster %s", shellQuote(risk))
	}
	if oldest, newest := minorVersionRange(w.Versions); oldest > 0 || newest < anyFutureMinor {
		w.writeLine("need_minor_version %d %d", oldest, newest)
	}
	traffic := len(w.Nodes) > 0
	var families, cidrs []string
	for _, cidr := range w.cidrs {
		families, cidrs = append(families, familyOf(cidr.Addr())), append(cidrs, cidr.String())
	}
	switch {
	case w.clusterRequirement == transcript.SameFamilies:
		w.writeLine("need_families %s", strings.Join(families, ","))
	case w.clusterRequirement != transcript.AnyCluster:
		w.writeLine("need_service_cidrs %s", strings.Join(cidrs, ","))
	case traffic:
		w.writeLine("need_families '%s*'", families[0])
	}
	if w.clusterRequirement == transcript.EmptyRanges {
		w.writeLine("need_no_other_services")
	}
	for i, name := range w.Namespaces {
		v := w.variableByValue[name]
		if i > 0 && w.usedVariables[v] {
			w.writeLine("%s=$ns-%d", w.variableName(v), i+1)
		}
		if i == 0 || w.usedVariables[v] {
			w.writeCreateNamespace(v, traffic)
		}
	}
	if slices.ContainsFunc(w.steps, func(s *step) bool { return strings.Contains(string(s.body), "finalizers") }) {
		w.writeLine("before_cleanup=drop_finalizers")
	}
	if !traffic && slices.ContainsFunc(w.steps, func(s *step) bool {
		_, ports := w.literalAddressesAndPorts(s)
		return len(ports) > 0 || slices.ContainsFunc(s.bands, func(b band) bool { return b.kind == nodePort })
	}) || w.clusterRequirement == transcript.EmptyRanges && w.nodePorts != spec.DefaultNodePorts {
		w.writeLine("need_node_ports %s", w.nodePorts)
	}
}

// anyFutureMinor is an upper bound that stands for all future minor versions of Kubernetes.
const anyFutureMinor = 99

// minorVersionRange returns the oldest and newest minor version of Kubernetes 1 that meet all constraints.
func minorVersionRange(constraints []string) (oldest, newest int) {
	oldest = -1
	for minor := range anyFutureMinor + 1 {
		if slices.ContainsFunc(constraints, func(c string) bool {
			admits, err := kubeversion.ParseConstraint(c)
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

// Repeated requests become a shell loop if its body has at most maxLoopBody requests and runs at least minLoopIterations times.
const (
	maxLoopBody       = 4
	minLoopIterations = 3
)

var numberSuffixPattern = regexp.MustCompile(`[a-z]-([1-9]\d*)$`)

// writeRequests writes steps[0], or a loop over the repeating requests that start with it. It returns the number of steps written.
func (w *scriptWriter) writeRequests(steps []*step) int {
	first, numbered := 1, false
	if m := numberSuffixPattern.FindStringSubmatch(steps[0].objectPath); m != nil {
		first, _ = strconv.Atoi(m[1]) // the pattern matches only digits
		numbered = true
	}
	for period := 1; period <= maxLoopBody; period++ {
		body, rounds := w.loopIteration(steps, period, 0, first), 1
		for body != nil && slices.Equal(body, w.loopIteration(steps, period, rounds, first+rounds)) {
			rounds++
		}
		if rounds >= minLoopIterations && (numbered || period*rounds > 2*maxLoopBody) {
			w.writeLine("for i in {%d..%d}; do", first, first+rounds-1)
			for _, line := range body {
				w.writeLine("  %s", line)
			}
			w.writeLine("done")
			return period * rounds
		}
	}
	w.lines = append(w.lines, w.requestCommands(steps[0])...)
	return 1
}

// loopIteration returns the commands of one iteration, or nil if they cannot be looped. period is its number of steps, and serial is the value of $i.
func (w *scriptWriter) loopIteration(steps []*step, period, round, serial int) (lines []string) {
	if (round+1)*period > len(steps) {
		return nil
	}
	number := regexp.MustCompile(fmt.Sprintf(`([a-z]-)%d(["/?]|$)`, serial))
	counted := func(t template) template {
		return template(number.ReplaceAllString(string(t), "${1}"+string(w.loopCounter.placeholder())+"${2}"))
	}
	for _, s := range steps[round*period : (round+1)*period] {
		if s.Request == nil || len(w.variablesToCapture(s)) > 0 || len(w.valuesThatMustBeFree(s)) > 0 {
			return nil
		}
		inLoop := *s
		inLoop.target, inLoop.body = counted(s.target), counted(s.body)
		lines = append(lines, w.requestCommands(&inLoop)...)
	}
	return lines
}

func (w *scriptWriter) variablesToCapture(s *step) []*variable {
	return slices.DeleteFunc(slices.Clone(w.variables), func(v *variable) bool { return v.step != s || !w.usedVariables[v] })
}

// valuesThatMustBeFree returns the hard-coded addresses and node ports that the script's final request uses, and that first appear in step s.
// The script verifies that they are unused, because a correct server would appear to fail if another Service held one of them.
func (p *plan) valuesThatMustBeFree(s *step) []string {
	named := func(s *step) []string {
		addresses, ports := p.literalAddressesAndPorts(s)
		return append(addresses, ports...)
	}
	return slices.DeleteFunc(named(p.steps[len(p.steps)-1]), func(value string) bool {
		a, err := netip.ParseAddr(value)
		ofAPIServer := err == nil && a == p.cidrs[0].Addr().Next()
		port, _ := strconv.Atoi(value)
		return ofAPIServer || err != nil && (port < p.nodePorts.First || port > p.nodePorts.Last) || p.steps[slices.IndexFunc(p.steps, func(other *step) bool { return slices.Contains(named(other), value) })] != s
	})
}

func (w *scriptWriter) requestCommands(s *step) (lines []string) {
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	if values := w.valuesThatMustBeFree(s); len(values) > 0 {
		add("need_unused %s", strings.Join(values, " "))
	}
	q := s.Request
	args := []string{w.shellWord(s.target), w.shellWord(s.body), shellQuote(q.ContentType), shellQuote(q.Accept)}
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
	outcome, wait := map[bool]string{true: "accepted", false: "rejected"}[s.recordedResponse.Accepted()], min(s.Seconds, maxRetrySeconds)
	if s.rejection != nil {
		add("%s", s.rejection.command())
	}
	switch {
	case len(s.expectedConditions) > 0:
	case s.mayDiverge:
		add("is_%s || passed %s", outcome, shellQuote("this server answers in another way that is correct, and the bug cannot follow"))
	case wait > 0:
		add("until is_%s; do retry %d || setup_failed; done", outcome, wait)
	default:
		add("is_%s || setup_failed", outcome)
	}
	for _, v := range w.variablesToCapture(s) {
		add("capture %s %s", w.variableName(v), shellQuote(v.path))
	}
	lines = append(lines, bandCommands(s.bands)...)
	if len(s.expectedConditions) == 0 {
		if wait > 0 && q.Method == http.MethodGet {
			add("pause %d # the check waited for this object to change", min(wait, 5))
		}
		return lines
	}
	if s.referenceValueComment != "" {
		add("%s", shellComment(s.referenceValueComment))
	}
	var conditions []string
	for _, c := range s.expectedConditions {
		conditions = append(conditions, fmt.Sprintf("expect %s %s %s", shellQuote(c.Subject), shellQuote(string(c.Operator)), cmp.Or(w.shellWord(template(c.Value)), "''")))
	}
	all := strings.Join(conditions, map[bool]string{true: " ||\n    ", false: " &&\n    "}[s.anyConditionSuffices])
	if wait > 0 {
		again := ""
		if s.rejection != nil {
			again = s.rejection.command() + "; "
		}
		add("until %s; do retry %d || bug; %sdone", all, wait, again)
	} else {
		add("%s || bug", all)
	}
	return lines
}
