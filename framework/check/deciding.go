package check

import (
	"slices"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/result/gomegatext"
)

// Asserted records that the check made an assertion. Call it for assertions that use ginkgo.Fail directly instead of Gomega.
func Asserted() { state.Asserted() }

// Deciding runs a block of assertions that test only the requirements in ids. If an assertion fails, those requirements are
// violated and the check ends: the requirements of earlier blocks pass, and those of later blocks get no verdict. A failure
// outside of Deciding counts against all of the check's requirements, except those declared with Aside.
//
// In a check that uses Deciding, a requirement passes only if one of its blocks made an assertion. If the check uses the Aside option, assertions
// outside any block also count. Other requirements are reported as not tested. A block is skipped if each of ids is declared by the check, is not
// claimed by the implementation, and is outside the core profile, on which every check may rely. Do not call Deciding inside Concurrently.
func Deciding(assertions func(), ids ...spec.ID) {
	ginkgo.GinkgoHelper()
	d := state.Declaration()
	if d == nil || len(ids) == 0 || slices.ContainsFunc(ids, func(id spec.ID) bool {
		return harness.Active.Unclaimed(id) == "" || spec.Default().Get(id).Profile == spec.ProfileCore || !slices.Contains(d.Requirements, id)
	}) {
		state.RunBlock(ids, assertions)
	}
}

// Separately is like Deciding, for assertions that the rest of the check does not depend on. If an Expect fails, the check
// continues after the block, so that a known deviation in the block does not hide later failures.
func Separately(assertions func(), id spec.ID) {
	ginkgo.GinkgoHelper()
	Deciding(func() { Probing(id, assertions) }, id)
}

// Probing runs assertions about requirement id, which the check need not have declared, such as that an address is still in use. If an
// Expect fails, only that requirement is violated, and the check continues after the block. A passing block does not make id pass.
func Probing(id spec.ID, assertions func()) {
	ginkgo.GinkgoHelper()
	if err := gomega.InterceptGomegaFailure(assertions); err != nil {
		state.FailAndContinue(Finding{Requirement: id, Message: gomegatext.Plain(err.Error()), Observations: state.TakeCases()})
	}
}

// Shown marks the given requirements as passed, for when assertions made elsewhere in the check have proven them too.
func Shown(ids ...spec.ID) { Deciding(Asserted, ids...) }

// InPart records that the check proves the given requirements only in part, for example because it tests only a sample. They
// are reported as passing in part, unless another check proves them fully.
func InPart(why string, ids ...spec.ID) { state.NotePartialProof(why, ids) }

// Finding records that a check saw a requirement violated.
type Finding = state.Finding

// FailWith fails the check with the given findings, which may be about requirements that the check did not declare. If
// othersMet is true, the check's other requirements were seen to hold. If it is false, they get no verdict.
func FailWith(othersMet bool, findings ...Finding) {
	ginkgo.GinkgoHelper()
	state.FailWith(othersMet, findings...)
}
