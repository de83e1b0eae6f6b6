package allocation

import (
	. "github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/check"
)

// mostServers is how many API servers a load balancer is assumed to choose from at most.
const mostServers = 5

// onAnyServer repeats a request until its response is final, or it has reached every API server. It is for answers that
// only one server is sure to know. Each kube-apiserver learns of a new ServiceCIDR or a released address in its own time.
// It answers a dry run from the node ports as it last wrote them, which alloc-dry-run-node-port-in-use-refused alone reports.
func onAnyServer(final OmegaMatcher, send func() check.Response) (a check.Response) {
	for range check.TrialsUntil(1.0 / mostServers) {
		a = send()
		if done, _ := final.Match(a); done {
			break
		}
	}
	return a
}
