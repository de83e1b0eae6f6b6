package report

import (
	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
)

// concernsDualWrites reports whether the entry is about allocation, and the API server has kept the allocator of 1.33.
func (x *Expectation) concernsDualWrites(c *candidate.Description) bool {
	q := spec.Default().Get(x.Requirement)
	return c.AllocatorDualWrite && q != nil && q.Area == spec.Allocation
}
