package check

import (
	"context"
	"encoding/json"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/util/insist"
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

// QuotaName is the name of the ResourceQuota that checks create. A rejection by any other quota is caused by the environment.
const QuotaName = "conformance"

// quotaRejection returns an error if the response is a rejection by one of the cluster's existing ResourceQuotas. The rejection may be
// temporary: a new quota has no status yet, and usage lags behind deletions. Only the message identifies such a 403, which lists no causes.
func quotaRejection(response []byte) error {
	var err apierrors.StatusError
	_ = json.Unmarshal(response, &err.ErrStatus) // a body that is not a Status is not a rejection
	forbiddenWith := func(text string) bool { return apierrors.IsForbidden(&err) && strings.Contains(err.Error(), text) }
	switch {
	case forbiddenWith("quota: " + QuotaName + ","):
	case forbiddenWith("exceeded quota: "):
		return candidate.UnavailableHere("a larger ResourceQuota", "%v", &err)
	case forbiddenWith("status unknown for quota: "), insist.QuotaConflict(&err):
		return &err
	}
	return nil
}
