package title

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// clause words the way. A check's own title says best what the check did, and the wrong result says best what went wrong.
func (w *way) clause() string {
	own := w.isOwn()
	switch {
	case w.Reason == verdict.Crashed:
		return "a component crashes in the check that it " + strings.TrimPrefix(w.Title, "generated: ")
	case w.from == "" && own:
		return w.negatedTitle() + w.status()
	case w.from == "":
		return join(", ", w.with(""), w.objectResult())
	case !own || !w.Main && !w.isVague() || w.speaksForItself():
		return w.trafficClause()
	case w.observed == bug.NoAnswer:
		return w.negatedTitle() + ": " + w.trafficResult("")
	}
	return w.negatedTitle()
}

// isVague reports whether the wrong result means little without the rule that it breaks.
func (w *way) isVague() bool {
	return strings.HasPrefix(w.observed, "http-") ||
		slices.Contains([]string{bug.WrongEndpoint, bug.Unbalanced, bug.BrokenConnection, bug.WrongSource, bug.WrongValue, bug.WrongPort}, w.observed)
}

// speaksForItself reports whether the settings, the step and the wrong result describe the failure without the check's title. Traffic that
// is not answered would read as an outage, which it is only if the requirement is about reaching the address at all.
func (w *way) speaksForItself() bool {
	own := subjectOf(w.Requirement).Results
	worded := own[w.observed] != "" || w.isVague() && own["other"] != "" && (w.isComplete() || w.hasInformativeStep())
	switch {
	case worded && w.isComplete():
		return true
	case w.hasInformativeStep() && (w.observed == bug.NoAnswer || worded || w.isChanged() && words().Results[w.observed] != ""):
		return true // the negated title could claim the opposite of what the step showed
	case w.observed == bug.NoAnswer:
		return worded && !w.sometimes
	}
	return (worded || !w.isVague()) && (w.isExplained() || !w.sometimes && w.with("") != "")
}

// isComplete reports whether the requirement has its own wording of the wrong result, which also says what happened before.
func (w *way) isComplete() bool {
	s := subjectOf(w.Requirement)
	return s.Complete && (s.Results[w.observed] != "" || w.isVague() && s.Results["other"] != "")
}

// isExplained reports whether anything but the requirement says when the failure occurs.
func (w *way) isExplained() bool { return w.event() != "" || len(w.settings()) > 0 || w.needsAddress() }

func (w *way) trafficClause() string {
	event := w.event()
	change, aboutPod := strings.CutPrefix(event, "a pod ")
	if aboutPod && slices.Contains([]string{bug.NonEndpoint, bug.UnreadyEndpoint, bug.TerminatingEndpoint}, w.observed) {
		return join(", ", w.with(""), w.trafficResult("a pod that "+change))
	}
	if w.isComplete() {
		event = ""
	}
	hedge := ""
	seenOnce := w.generated && len(w.checks) == 1 && !w.isUnclear()
	if w.sometimes && !w.shrunk && !w.isComplete() && (seenOnce || !w.isExplained()) { // the run has not found the trigger
		hedge = "in some cases"
	}
	return join(", ", hedge, w.with(event), join(" ", w.trafficResult(""), prefixed("when ", event)))
}

// with words the settings of the Service, but for one that the event sets.
func (w *way) with(event string) string {
	traits, further := w.settings(), []string(nil)
	if w.isUnclear() {
		traits, further = nil, withPhrases(traits)
	}
	for _, anyOf := range w.premises() {
		if had := shared(anyOf, w.traits); len(had) > 0 {
			traits = append(traits, had...)
		} else if len(anyOf) == 1 {
			traits = append(traits, anyOf[0])
		}
	}
	phrases := slices.DeleteFunc(withPhrases(traits), func(phrase string) bool { return strings.Replace(phrase, ": ", " becomes ", 1) == event })
	if len(further) > 0 {
		phrases = append(phrases, "settings such as "+list(further[:min(len(further), maxSuspects)], "and"))
	}
	if w.shrunk {
		if needs := slices.DeleteFunc(slices.Clone(w.Context.Needs), func(need string) bool { return !specificNeedPattern.MatchString(need) }); len(needs) == 1 {
			phrases = append(phrases, needs[0])
		}
	}
	return prefixed("with ", list(phrases, "and"))
}

func withPhrases(traits []Trait) (phrases []string) {
	for _, wording := range words().Traits {
		if slices.Contains(traits, wording.Trait) && wording.With != "" {
			phrases = append(phrases, wording.With)
		}
	}
	return phrases
}

var (
	// specificNeedPattern matches a setting that a shrunk scenario needs, and that no trait stands for.
	specificNeedPattern = regexp.MustCompile(`^((port|targetPort|nodePort): \d+|name: \d+ characters|nodeName: .{1,12})$`)
	// uninformativeStepPattern matches a step that only sets a check up, or that refers to an earlier step.
	uninformativeStepPattern = regexp.MustCompile(`^the objects |\b(is|are) (created|set)\b|\bexists?$|\b(it|them)\b|^their |\bagain$|^waited for|;|\d`)
	circumstancePattern      = regexp.MustCompile(` (?:after|when|while|once) (.+)`)
	updatedFieldPattern      = regexp.MustCompile(`after each update of (?:spec\.|metadata\.)?(\S+)`)
	// updatePattern matches a field in a step such as "updated Service a to type: NodePort (was ClusterIP)", with its value if that is a word.
	updatePattern = regexp.MustCompile(`(?:^updated Service \S+ to |\), )([\w.]+): (?:([A-Za-z]+) \(was)?`)
)

func updatesIn(step string) (updates []string) {
	if !strings.HasPrefix(step, "updated Service ") {
		return nil
	}
	for _, m := range updatePattern.FindAllStringSubmatch(step, -1) {
		updates = append(updates, m[1]+cmp.Or(prefixed(" becomes ", m[2]), " is updated"))
	}
	return updates
}

func (w *way) hasInformativeStep() bool {
	return !w.generated && w.step != "" && !uninformativeStepPattern.MatchString(w.step)
}

// event words what happened before the failure, or the state that the Service was in.
func (w *way) event() string {
	if w.hasInformativeStep() {
		if rest, ok := strings.CutPrefix(w.step, "its "); ok {
			return "a Service's " + rest
		}
		return w.step
	}
	if m := circumstancePattern.FindStringSubmatch(w.Title); m != nil && w.isChanged() && !w.generated && !w.SetUp {
		return m[1]
	}
	return cmp.Or(subjectOf(w.Requirement).When, w.state())
}

// state words the event from the traits alone.
func (w *way) state() string {
	var special, common []string
	for _, wording := range words().Traits {
		switch {
		case wording.When == "" || !w.has(wording.Trait):
		case wording.Common:
			common = append(common, wording.When)
		default:
			special = append(special, wording.When)
		}
	}
	field := updatedFieldPattern.FindStringSubmatch(w.Title)
	switch {
	case field != nil && len(w.checks) == 1 && w.has("deleted=true"):
		return "a Service is deleted after an update of " + field[1]
	case len(special) > 0:
		return list(special[:min(len(special), maxSuspects)], "and")
	case len(w.updates) > 0:
		own := subjectOf(w.Requirement).Services.Field()
		return w.updates[max(0, slices.IndexFunc(w.updates, func(update string) bool { return strings.HasPrefix(update, own+" ") }))]
	case field != nil && len(w.checks) == 1 && w.isChanged():
		return field[1] + " is updated"
	}
	return cmp.Or(common...)
}

// trafficResult words who sees what. pod, if set, describes the pod that answered.
func (w *way) trafficResult(pod string) string {
	own, general := subjectOf(w.Requirement).Results, words().Results
	text := cmp.Or(own[w.observed], general[w.observed], general[bug.WrongValue])
	switch status, isStatus := strings.CutPrefix(w.observed, "http-"); {
	case pod != "" && w.has("sessionAffinity=ClientIP"):
		text = "{clients} stay with " + pod
	case pod != "":
		text = "{clients} still reach " + pod + "{at}"
	case own[w.observed] != "":
	case w.isVague() && own["other"] != "":
		text = own["other"]
	case isStatus:
		text = "the health check node port wrongly returns HTTP " + status
	case w.to == "healthCheckNodePort":
		text = cmp.Or(general["health-check-"+w.observed], text)
	case w.has("deleted=true"):
		text = cmp.Or(general["deleted-"+w.observed], text)
	}
	address, at := "the Service", ""
	if w.needsAddress() || w.to == "clusterIP" && w.heldWith(func(c bug.Facts) bool { return c.To != "clusterIP" }) {
		address = "the " + list(each(w.to.List(), addressNames), "or")
		at = " at " + address
	}
	if w.from == "external" && len(addressTraits(w.to)) > 2 { // that is wherever they can connect
		address, at = "the Service", ""
	}
	if w.clients() == "clients" {
		text = strings.Replace(text, " from {clients}", "", 1)
	}
	over := w.over()
	if strings.Contains(text, "UDP") {
		over = ""
	}
	return strings.NewReplacer("{clients}", w.clients(), "{address}", address+over, "{at}", at+over).Replace(text)
}

var (
	clientNames  = map[string]string{"pod": "pods", "node": "nodes", "external": "external clients"}
	addressNames = map[string]string{
		"clusterIP": verdict.ToClusterIP, "nodePort": verdict.ToNodePort, "externalIP": verdict.ToExternalIP, "loadBalancerIP": verdict.ToLoadBalancer,
		"healthCheckNodePort": verdict.ToHealthCheck, "nodeIP": verdict.ToNode, "podIP": verdict.ToPod,
	}
)

// clients names the kinds of client if the run suggests that they matter.
func (w *way) clients() string {
	kinds := w.from.List()
	othersWork := w.heldWith(func(c bug.Facts) bool { return w.to.Has(c.To) && !w.from.Has(c.From) })
	if len(kinds) == len(clientNames) || !othersWork && !w.needsAddress() {
		return "clients"
	}
	return list(each(kinds, clientNames), "and")
}

// over names the protocol and the IP family, if the failure depends on them.
func (w *way) over() string {
	if w.isUnclear() {
		return ""
	}
	var names []string
	for _, t := range slices.Concat(w.settings(), shared(slices.Concat(w.premises()...), w.traits)) {
		if wording, _ := wordingOf(t); wording.Over != "" {
			names = append(names, wording.Over)
		}
	}
	return prefixed(" over ", list(names, "and"))
}

// objectResult words a wrong result that is not one of traffic, such as a response of the API server.
func (w *way) objectResult() string {
	c, s := w.Cases[0], subjectOf(w.Requirement)
	request := cmp.Or(map[string]string{"update": "an update", "apply": "a server-side apply", "": "a request"}[c.Request], "a "+c.Request)
	if w.has("dryRun=true") {
		request += " as a dry run"
	}
	status, isStatus := strings.CutPrefix(w.observed, "http-")
	text := cmp.Or(s.Results[w.observed], s.Results["other"])
	switch {
	case text != "":
	case c.Request != "" && c.Request == strings.ToUpper(c.Request):
		text = cmp.Or(words().Results["dns-"+w.observed], words().Results["dns-other"])
		request = c.Request
	case isStatus:
		text = "{by} wrongly answers {request} with HTTP " + status + prefixed(", because of ", c.Field)
	case w.observed == bug.Accepted:
		text = "{by} accepts {request}" + cmp.Or(prefixed(" with an invalid ", c.Field), " that it should reject")
	case c.Field != "" && words().Results["field-"+w.observed] != "":
		text = words().Results["field-"+w.observed] + prefixed(" after ", strings.TrimPrefix(request, "a request"))
	default:
		return w.brokenRule()
	}
	return strings.NewReplacer("{by}", s.By, "{request}", request, "{field}", c.Field,
		"{clients}", "clients", "{at}", "", "{address}", "the Service").Replace(text)
}

// brokenRule is the wording of last resort, for a failure whose record has nothing but its requirement.
func (w *way) brokenRule() string {
	statement := string(w.Requirement)
	if q := spec.Default().Get(w.Requirement); q != nil {
		statement, _, _ = strings.Cut(q.Statement, ". ")
	}
	return cmp.Or(subjectOf(w.Requirement).By, "the implementation") + ` breaks the rule "` + strings.TrimSuffix(statement, ".") + `"`
}

func (w *way) status() string {
	if status, ok := strings.CutPrefix(w.observed, "http-"); ok && !strings.HasPrefix(status, "2") {
		return " (HTTP " + status + ")"
	}
	return ""
}

func (w *way) negatedTitle() string {
	if negated := negate(w.Title, w.observed == bug.Accepted); negated != "" {
		return cmp.Or(subjectOf(w.Requirement).By, "the implementation") + " " + negated
	}
	return w.brokenRule()
}

func each(keys []string, names map[string]string) (all []string) {
	for _, key := range keys {
		all = append(all, cmp.Or(names[key], key))
	}
	return all
}

func prefixed(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}

// join joins the parts that are not empty.
func join(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), separator)
}

// list joins words as in "a, b and c".
func list(items []string, conjunction string) string {
	if n := len(items) - 1; n > 0 {
		return strings.Join(items[:n], ", ") + " " + conjunction + " " + items[n]
	}
	return strings.Join(items, "")
}
