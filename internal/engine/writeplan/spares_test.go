package writeplan

import (
	"net/netip"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/internal/model/writes"
)

func TestASpareValueIsNeverOneThatTheOwnerHolds(t *testing.T) {
	owner := &corev1.Service{Spec: corev1.ServiceSpec{
		Type: corev1.ServiceTypeLoadBalancer, ClusterIP: "10.96.0.243", ClusterIPs: []string{"10.96.0.243"},
		Ports: []corev1.ServicePort{{NodePort: 32000}}, HealthCheckNodePort: 32614,
	}}
	free := writes.Value{Port: 32001}
	draws := []writes.Value{{IP: netip.MustParseAddr("10.96.0.243")}, {Port: 32000}, {Port: 32614}, free}
	s := &freeValueSource{valuesToAvoid: map[writes.Value]bool{}}
	if got := s.draw(t.Context(), owner, func() (v writes.Value) { v, draws = draws[0], draws[1:]; return v }); got != free {
		t.Errorf("drew %v, want %v", got, free)
	}
}
