package check

import (
	"context"
	"fmt"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/spec"
)

// NotStored asserts that a rejected create stored no Service. If one was stored, it records a failure, deletes the Service and returns.
func (cp *ControlPlane) NotStored(ctx context.Context, name string) {
	ginkgo.GinkgoHelper()
	if a := cp.Get(ctx, name); a.Accepted() {
		As("a Service whose create was rejected").Expected("404 NotFound").Got(a).
			AssertAbout(spec.AllocRefusedCreateLeaksNothing, fmt.Sprintf("a rejected Service must not be stored\nexpected 404 NotFound\nobserved %s", a))
		cp.Delete(ctx, name)
	}
}
