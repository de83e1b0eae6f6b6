package check

import (
	"context"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/internal/contract"
)

// bulkNamespace tracks the namespace that gets the next of a check's hundreds of Services (see InBulk). An empty name means the check's main namespace.
type bulkNamespace struct {
	mu           sync.Mutex
	name         string
	serviceCount int
	added        []string // the namespaces that InBulk has created
	of           sync.Map // maps a Service name to its namespace, for Services outside the check's main namespace
}

// InBulk returns an option for a check that creates hundreds of Services. On a user's cluster, it spreads them over
// several namespaces, because each namespace may have a quota.
func (cp *ControlPlane) InBulk(ctx context.Context) ServiceOption {
	const perNamespace = contract.ServicesPerNamespace - 20 // leave room for the check's other Services
	return func(svc *corev1.Service) {
		b := &cp.bulk
		b.mu.Lock()
		defer b.mu.Unlock()
		b.serviceCount++
		if cp.usersCluster && b.serviceCount > perNamespace {
			b.name, b.serviceCount = cp.NewNamespace(ctx), 1
			b.added = append(b.added, b.name)
		}
		svc.Namespace = b.name
		if b.name != "" {
			b.of.Store(svc.Name, b.name)
		}
	}
}
