package check

import (
	"cmp"
	"context"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
)

// ClusterDomain returns the DNS domain that pods are configured with, without a trailing dot.
func (n *Network) ClusterDomain(ctx context.Context) string {
	ginkgo.GinkgoHelper()
	answers, err := n.plane.Resolve(ctx, []candidate.Question{{Name: "kubernetes.default.svc", Type: candidate.A}})
	endCheckOnError(err, "query the cluster DNS")
	return cmp.Or(answers[0].Domain, "cluster.local")
}
