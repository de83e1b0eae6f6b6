package check

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/util/insist"
)

// Expose creates the Service and returns it as stored. If the server rejects it, the check is inconclusive.
func (n *Network) Expose(ctx context.Context, svc *corev1.Service) *corev1.Service {
	ginkgo.GinkgoHelper()
	return n.trackService(n.create(ctx, svc))
}

// ExposeApart is like Expose, but guarantees a cluster IP that no earlier Service of the check has had. A server may
// otherwise reuse a released address at once.
func (n *Network) ExposeApart(ctx context.Context, service func() *corev1.Service) *corev1.Service {
	ginkgo.GinkgoHelper()
	for range freshIPAttempts {
		svc := n.create(ctx, service())
		n.mu.Lock()
		again := n.usedClusterIPs[svc.Spec.ClusterIP]
		n.mu.Unlock()
		if !again {
			return n.trackService(svc)
		}
	}
	Abort("%d consecutive Services were allocated a cluster IP that the check had just released", freshIPAttempts)
	return nil
}

// freshIPAttempts is how many Services ExposeApart may create to get a cluster IP that the check has not used. Each failed attempt
// leaves its Service holding the reused address, so the limit only has to exceed the number of addresses that any check releases.
const freshIPAttempts = 20

func (n *Network) trackService(svc *corev1.Service) *corev1.Service {
	ginkgo.GinkgoHelper()
	n.needTwoNodesIfLocal(svc)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.usedClusterIPs[svc.Spec.ClusterIP] = true
	n.noteTrafficPolicy(svc)
	n.noteNonFirstPorts(svc)
	return svc
}

// create adapts a Service to the claimed features and the cluster, and creates it. The Service's name must be unique within the check.
func (n *Network) create(ctx context.Context, svc *corev1.Service) *corev1.Service {
	ginkgo.GinkgoHelper()
	return n.createAsIs(ctx, n.withSafeNodePorts(ctx, n.withLoadBalancerSettings(n.withoutUnclaimedFeatures(svc))))
}

func (n *Network) createAsIs(ctx context.Context, svc *corev1.Service) *corev1.Service {
	ginkgo.GinkgoHelper()
	path := n.servicePath(svc)
	a, again := n.doWithRetries(ctx, http.MethodPost, path, "application/json", encode(svc))
	if again && !a.Accepted() { // an earlier try may have succeeded, and taken the name, address or node port
		if stored := n.Do(ctx, http.MethodGet, path+"/"+svc.Name, "", nil); stored.Accepted() {
			a = stored
		}
	}
	return mustBeAccepted(a).Service
}

// Change applies a JSON merge patch to the Service and returns it as stored. A rejection makes the check inconclusive.
func (n *Network) Change(ctx context.Context, name, patch string) *corev1.Service {
	ginkgo.GinkgoHelper()
	n.noteChangeBegins()
	svc := n.trackService(n.patch(ctx, n.Path(name), n.patchWithLoadBalancerSettings(ctx, name, patch)))
	n.noteFeatureAddresses(spec.FeatureExternalIPs, svc.Spec.ExternalIPs...)
	return svc
}

// ChangeStatus applies a JSON merge patch to the status of the Service. A rejection makes the check inconclusive.
func (n *Network) ChangeStatus(ctx context.Context, name, patch string) *corev1.Service {
	ginkgo.GinkgoHelper()
	ips := ingressAddresses(patch)
	n.noteFeatureAddresses(spec.FeatureLoadBalancer, ips...)
	if len(ips) > 0 && !state.IsClaimed(spec.FeatureLoadBalancer) {
		return mustBeAccepted(n.Get(ctx, name)).Service
	}
	return n.patch(ctx, n.Path(name)+"/status", patch)
}

func ingressAddresses(patch string) (addresses []string) {
	var svc corev1.Service
	if err := json.Unmarshal([]byte(patch), &svc); err != nil {
		return nil
	}
	for _, in := range svc.Status.LoadBalancer.Ingress {
		addresses = append(addresses, in.IP)
	}
	return addresses
}

func (n *Network) patch(ctx context.Context, path, patch string) *corev1.Service {
	ginkgo.GinkgoHelper()
	a, _ := n.doWithRetries(ctx, http.MethodPatch, path, string(types.MergePatchType), []byte(patch))
	return mustBeAccepted(a).Service
}

// Unexpose deletes the Service. A rejection makes the check inconclusive.
func (n *Network) Unexpose(ctx context.Context, name string) {
	ginkgo.GinkgoHelper()
	n.sendRemoval(ctx, http.MethodDelete, name, "", nil)
}

// LetGo removes the check's finalizers from a Service that is being deleted. A rejection makes the check inconclusive.
func (n *Network) LetGo(ctx context.Context, name string) {
	ginkgo.GinkgoHelper()
	n.sendRemoval(ctx, http.MethodPatch, name, string(types.MergePatchType), []byte(`{"metadata":{"finalizers":null}}`))
}

// sendRemoval sends a request that may remove a Service. A 404 on a retry means that an earlier try succeeded.
func (n *Network) sendRemoval(ctx context.Context, method, name, contentType string, body []byte) {
	ginkgo.GinkgoHelper()
	state.MarkSetUpFinished()
	if a, again := n.doWithRetries(ctx, method, n.Path(name), contentType, body); !again || a.Code != http.StatusNotFound {
		mustBeAccepted(a)
	}
}

// doWithRetries is like Do, for a setup request. It retries after a server error or timeout, and reports whether it retried, in
// which case an earlier try may have taken effect; see insist.Do.
func (n *Network) doWithRetries(ctx context.Context, method, path, contentType string, body []byte) (a Response, again bool) {
	ginkgo.GinkgoHelper()
	Must(insist.Do(ctx, func(repeated bool) (err error) {
		again = repeated
		a, err = n.Ask(ctx, method, path, contentType, body)
		return err
	}))
	return a, again
}

// mustBeAccepted returns the response to a setup request. A rejection makes the check inconclusive.
func mustBeAccepted(a Response) Response {
	ginkgo.GinkgoHelper()
	if !a.Accepted() {
		Abort("a setup request of the check was rejected: %s", a)
	}
	state.EndIfValueLost()
	return a
}
