package allocation

import (
	. "github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/check"
)

// maxAPIServers is the largest number of API servers that the checks expect behind one load balancer.
const maxAPIServers = 5

// retryAcrossServers repeats a request until the response satisfies the matcher, or until every API server has almost surely received the request.
// Use it when only one server is sure to be up to date. Each kube-apiserver learns of new ServiceCIDRs and released IPs separately,
// and validates a dry run against its own, possibly stale copy of the node ports (see alloc-dry-run-node-port-in-use-refused).
func retryAcrossServers(want OmegaMatcher, send func() check.Response) (a check.Response) {
	for range check.TrialsUntil(1.0 / maxAPIServers) {
		a = send()
		if done, _ := want.Match(a); done {
			break
		}
	}
	return a
}
