package check

import (
	"maps"
	"net/http"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestLoadBalancerSettingsAreApplied(t *testing.T) {
	const retype = `{"spec":{"type":"LoadBalancer"}}`
	settings := candidate.LoadBalancerSettings{Class: "example.com/lb", Annotations: map[string]string{"example.com/pool": "a"}}
	balancer := OfType(corev1.ServiceTypeLoadBalancer)
	for name, c := range map[string]struct {
		service *corev1.Service
		patch   string
		want    candidate.LoadBalancerSettings
	}{
		"created":      {Service("app", balancer), `{}`, settings},
		"patched":      {Service("app"), retype, settings},
		"another type": {service: Service("app"), patch: `{"spec":{"type":"NodePort"}}`},
		"another class": {
			Service("app", balancer, func(s *corev1.Service) { s.Spec.LoadBalancerClass = new("other") }), retype,
			candidate.LoadBalancerSettings{Class: "other"},
		},
	} {
		for _, careful := range []bool{false, true} {
			server := &timeoutServer{code: http.StatusOK}
			n := networkWithServer(server)
			n.description = candidate.Description{LoadBalancer: settings, Careful: careful, Disposable: true}
			withheld := endsCheck(func() {
				n.Expose(t.Context(), c.service)
				n.Change(t.Context(), "app", c.patch)
			})
			if withheld != (careful && c.want.Class == settings.Class) {
				t.Errorf("%s, careful %t: withheld = %t", name, careful, withheld)
			}
			var got, want candidate.LoadBalancerSettings
			if !withheld {
				want = c.want
			}
			if s := server.stored; s != nil {
				got.Annotations = s.Annotations
				if s.Spec.LoadBalancerClass != nil {
					got.Class = *s.Spec.LoadBalancerClass
				}
			}
			if got.Class != want.Class || !maps.Equal(got.Annotations, want.Annotations) {
				t.Errorf("%s, careful %t: stored %v, want %v", name, careful, got, want)
			}
		}
	}
}
