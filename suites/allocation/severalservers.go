package allocation

import (
	. "github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/check"
)

// maxAPIServers is the largest number of API servers that the checks expect behind one load balancer.
const maxAPIServers = 5

// onAnyServer repeats a request until the response matches final, or every API server must have received it. Use it if only one
// server is sure to be up to date: each kube-apiserver learns of a new ServiceCIDR or a released address in its own time, and
// answers a dry run from the node ports as it last wrote them. Only alloc-dry-run-node-port-in-use-refused reports the latter.
func onAnyServer(final OmegaMatcher, send func() check.Response) (a check.Response) {
	for range check.TrialsUntil(1.0 / maxAPIServers) {
		a = send()
		if done, _ := final.Match(a); done {
			break
		}
	}
	return a
}
