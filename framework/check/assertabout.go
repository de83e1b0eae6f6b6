package check

import (
	"context"
	"fmt"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/spec"
)

// AssertAbout is About for an assertion that is not a Case. failure describes what went wrong, and is empty if it held.
func AssertAbout(id spec.ID, failure string) {
	ginkgo.GinkgoHelper()
	As("").AssertAbout(id, failure)
}

// NotStored asserts that a rejected create stored nothing. That is a separate requirement, so on failure it deletes the Service and goes on.
func (cp *ControlPlane) NotStored(ctx context.Context, name string) {
	ginkgo.GinkgoHelper()
	if a := cp.Get(ctx, name); a.Accepted() {
		As("a Service whose create was rejected").Expected("404 NotFound").Got(a).
			AssertAbout(spec.AllocRefusedCreateLeaksNothing, fmt.Sprintf("a rejected Service must not be stored\nexpected 404 NotFound\nobserved %s", a))
		cp.Delete(ctx, name)
	}
}
