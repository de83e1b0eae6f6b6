package allocation

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestTheUpgradeToDualStackDoesNotRelyOnTheServersIPFamilies(t *testing.T) {
	before := &corev1.Service{Spec: corev1.ServiceSpec{ClusterIP: "fd00::10"}}
	fields := updateToDualStack.specFields(before, &requestedIPOrPort{ip: "10.96.0.10", family: corev1.IPv4Protocol})
	if !strings.Contains(fields, `"ipFamilies":["IPv6","IPv4"]`) {
		t.Error(fields)
	}
}
