package selftest

import (
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/spec"
)

func TestUnfairBlameFailsTheSelfTest(t *testing.T) {
	type ids = []spec.ID
	for name, c := range map[string]struct {
		breaks, red, blocked ids
		want                 string
	}{
		"an optional feature alone":        {breaks: ids{spec.ProxyExternalIPReachable}, red: ids{spec.ProxyExternalIPReachable}, blocked: ids{spec.ProxyExternalIPShared}},
		"an optional feature blocks core":  {breaks: ids{spec.ProxyExternalIPReachable}, blocked: ids{spec.ProxyServiceRemoved}, want: "costs core requirements: proxy-service-removed"},
		"creation blocks deletion":         {breaks: ids{spec.ProxyServiceAdded}, red: ids{spec.ProxyServiceAdded}, blocked: ids{spec.ProxyServiceRemoved}},
		"creation is blamed on deletion":   {breaks: ids{spec.ProxyServiceAdded}, red: ids{spec.ProxyServiceRemoved}, want: "blamed on an update or deletion: proxy-service-removed"},
		"a fault in creation and deletion": {breaks: ids{spec.ProxyServiceAdded, spec.ProxyServiceRemoved}, red: ids{spec.ProxyServiceRemoved}},
	} {
		card := Card{Faults: []Score{{Fault: &fault.Fault{Name: "f", Breaks: c.breaks}, Red: c.red, Blocked: c.blocked}}}
		got := strings.Join(card.unfair(), "\n")
		if !strings.Contains(got, c.want) || card.Passed() != (c.want == "") {
			t.Errorf("%s: passed %t with %q, want %q", name, card.Passed(), got, c.want)
		}
	}
}

func TestEveryExceptionNamesAFaultOrAFeature(t *testing.T) {
	for name := range reachesCore {
		if _, err := fault.Parse(name); err != nil && !spec.IsOptional(name) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
