package bug

import (
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
)

// Generalize returns what the failed cases of requirement id share. Unless something passed for comparison, nothing suggests that the bug
// depends on the client, the destination, or settings that checks use for unrelated reasons, so the pattern may omit those. The parameter
// held has the cases that passed beside the failed ones, and passed says whether the requirement passed in another check.
func Generalize(id spec.ID, failed, held []Facts, passed bool) Pattern {
	g := failed[0].Pattern()
	for _, f := range failed {
		g.Widen(f.Pattern())
	}
	heldWithout := func(p Pattern) bool {
		return slices.ContainsFunc(held, func(f Facts) bool { return !p.Matches(f) })
	}
	matters := func(p Pattern) bool { return passed || heldWithout(p) }
	isAPI := !strings.HasPrefix(string(id), "proxy-")
	g.When = g.When.filter(func(name, value string) bool {
		switch {
		case name == "type" && (g.To == "loadBalancerIP" || g.To == "healthCheckNodePort" || g.To == "nodePort" && value == "NodePort"),
			name == "externalIPs" && g.To == "externalIP":
			return false // the destination already implies this setting
		case name == "ports" && !isAPI: // nearly all test Services have several ports, so keep "ports=several" only with evidence that it matters
			return heldWithout(Pattern{When: "ports=several"}) || slices.ContainsFunc(failed, func(f Facts) bool { return f.Breaks != "" })
		}
		return !settingDefinitions[name].Incidental || isAPI || matters(Pattern{When: Settings(name + "=" + value)})
	})
	if !matters(Pattern{From: g.From}) {
		g.From = ""
	}
	if !matters(Pattern{To: g.To}) && failed[0].Evident() != "" {
		g.To = ""
	}
	return g
}

// Widen extends the pattern so that it also matches the cases of q.
func (p *Pattern) Widen(q Pattern) {
	union := func(a, b Set) Set {
		if a == "" || b == "" {
			return ""
		}
		return SetOf(a, b)
	}
	p.When = Common(p.When, q.When)
	p.From, p.To, p.Request = union(p.From, q.From), union(p.To, q.To), union(p.Request, q.Request)
	p.Field, p.Value, p.Observed = union(p.Field, q.Field), union(p.Value, q.Value), union(p.Observed, q.Observed)
	if len(p.From.List()) == len(validClients) {
		p.From = ""
	}
	if len(p.Value.List()) > 2 { // with this many values, the bug does not depend on the value
		p.Value = ""
	}
}
