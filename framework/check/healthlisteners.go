package check

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// OVN-Kubernetes closes a health check node port only if externalTrafficPolicy becomes Cluster, or if the Service still has the port
// when it is deleted (pkg/node/healthcheck_service.go). After a change of type, the port would stay bound on every node. A check
// still detects that bug, but the check's cleanup then releases the port, by creating and deleting a Service of the same name.

// reopenHealthChecks makes the proxy release leaked health check node ports: it recreates and deletes each Service that had lost that port.
// It reports whether it created any Service.
func (cp *ControlPlane) reopenHealthChecks(ctx context.Context, namespace string) (created bool) {
	for name, port := range cp.others.RemovedHealthCheckPorts(namespace) {
		svc := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.ServiceSpec{
			Type: corev1.ServiceTypeLoadBalancer, LoadBalancerClass: new(NoLoadBalancerClass), AllocateLoadBalancerNodePorts: new(false),
			ExternalTrafficPolicy: corev1.ServiceExternalTrafficPolicyLocal, Ports: []corev1.ServicePort{{Port: 80}},
		}}
		if cp.safeNodePorts != nil {
			svc.Spec.HealthCheckNodePort = port
		}
		if _, err := cp.client.CoreV1().Services(namespace).Create(ctx, svc, metav1.CreateOptions{}); err == nil {
			_ = cp.client.CoreV1().Services(namespace).Delete(ctx, svc.Name, metav1.DeleteOptions{}) // if this fails, the caller's cleanup deletes the Service
			created = true
		}
	}
	return created
}
