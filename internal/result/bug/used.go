package bug

import (
	"encoding/json"
	"strings"

	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/internal/catalogue/servicefield"
)

// AddWrite adds the settings in the body of a write to a Service or an EndpointSlice. Afterwards, a setting can have several values.
func (s *Settings) AddWrite(body []byte) {
	for _, svc := range servicefield.Decode(body) {
		for name, value := range SettingsOf(svc).all {
			s.Set(name, value)
		}
		for _, p := range svc.Spec.Ports {
			s.Set("protocol", string(p.Protocol))
		}
	}
	var slice discoveryv1.EndpointSlice
	_ = json.Unmarshal(body, &slice) // any other body has no endpoints
	for _, e := range slice.Endpoints {
		s.Flag("unreadyEndpoints", !ptr.Deref(e.Conditions.Ready, true))
		s.Flag("terminatingEndpoints", ptr.Deref(e.Conditions.Terminating, false))
		s.Flag("hints", e.Hints != nil)
	}
}

// Used lists the settings as an outcome stores them, such as "internalTrafficPolicy=Local", or "externalIPs" for one that is merely set.
// It omits the number of ports and the affinity timeout, which select no other behavior.
func (s Settings) Used() (used []string) {
	if strings.Contains(string(s), "type=LoadBalancer") {
		s.Set("type", "NodePort") // a LoadBalancer Service has node ports too
	}
	for name, value := range s.all {
		if name != "ports" && name != "timeoutSeconds" {
			used = append(used, strings.TrimSuffix(name+"="+value, "=set"))
		}
	}
	return used
}
