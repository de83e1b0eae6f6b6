package apischema

import (
	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/writeplan"
)

var _ = ginkgo.Describe("generated invalid writes", func() {
	check.It(spec.APIPatchValidation, "generated: rejects each invalid value for every kind of Service, and changes nothing", writeplan.InvalidChanges(false)...)
	check.It(spec.APIPatchValidation, "generated: rejects each invalid value for every kind of dual-stack Service, and changes nothing", writeplan.InvalidChanges(true)...)
	check.It(spec.APIPatchValidation, "generated: rejects each invalid value for one kind of Service", writeplan.FirstSlice(false, true)...)
	check.It(spec.APIPatchValidation, "generated: rejects each invalid value for one kind of dual-stack Service", writeplan.FirstSlice(true, true)...)
})
