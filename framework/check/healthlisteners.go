package check

import (
	"cmp"
	"context"
	"maps"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// OVN-Kubernetes closes a health check node port only if externalTrafficPolicy becomes Cluster, or if the Service still has the
// port when it is deleted (pkg/node/healthcheck_service.go). After a change of type, the port would stay bound on every node. A
// check still detects that bug, but its cleanup then releases the port, by creating and deleting a Service of the same name.

// healthCheckPortState records the last healthCheckNodePort of a Service, and whether an update has ever removed that port from the Service.
type healthCheckPortState struct {
	port        int32
	portRemoved bool
}

// noteHealthCheck tracks the health check node port of a stored Service. The caller holds f.mu.
func (f *foreignMetadata) noteHealthCheck(m *metav1.ObjectMeta, s *corev1.ServiceSpec) {
	name := types.NamespacedName{Namespace: m.Namespace, Name: m.Name}
	if l, known := f.healthListeners[name]; known || s.HealthCheckNodePort != 0 {
		f.healthListeners[name] = healthCheckPortState{cmp.Or(s.HealthCheckNodePort, l.port), l.portRemoved || s.HealthCheckNodePort == 0}
	}
}

// reopenHealthChecks recreates and deletes each Service that had lost its health check node port. It reports whether there were any.
func (cp *ControlPlane) reopenHealthChecks(ctx context.Context, namespace string) (created bool) {
	cp.others.mu.Lock()
	healthListeners := maps.Clone(cp.others.healthListeners)
	cp.others.mu.Unlock()
	for name, l := range healthListeners {
		if name.Namespace != namespace || !l.portRemoved {
			continue
		}
		svc := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: name.Name}, Spec: corev1.ServiceSpec{
			Type: corev1.ServiceTypeLoadBalancer, LoadBalancerClass: new(NoLoadBalancerClass), AllocateLoadBalancerNodePorts: new(false),
			ExternalTrafficPolicy: corev1.ServiceExternalTrafficPolicyLocal, Ports: []corev1.ServicePort{{Port: 80}},
		}}
		if cp.safeNodePorts != nil {
			svc.Spec.HealthCheckNodePort = l.port
		}
		if _, err := cp.client.CoreV1().Services(namespace).Create(ctx, svc, metav1.CreateOptions{}); err == nil {
			_ = cp.client.CoreV1().Services(namespace).Delete(ctx, svc.Name, metav1.DeleteOptions{}) // the caller deletes what is left
			created = true
		}
	}
	return created
}
