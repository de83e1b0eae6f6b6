package kit

import (
	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// AsDeclared skips the check unless the implementation declares the given value for d: as "not tested" if d is undeclared, else "not applicable".
func AsDeclared(net *check.Network, d spec.Declarable, value string) {
	ginkgo.GinkgoHelper()
	switch declared := net.Declared(d); declared {
	case value:
	case "":
		check.LeaveUnjudged(check.ByImplementation, "the check requires %s to be declared as %q, but it is not declared", d, value)
	default:
		check.DoesNotBind("it applies only if %s is declared as %q, but the implementation declares %q", d, value, declared)
	}
}

// NeedDeclared returns the value that the implementation declares for d. If there is none, it ends the check as not tested.
func NeedDeclared(net *check.Network, d spec.Declarable) string {
	ginkgo.GinkgoHelper()
	declared := net.Declared(d)
	if declared == "" {
		check.LeaveUnjudged(check.ByImplementation, "the check depends on %s, which is not declared", d)
	}
	return declared
}

// SettableTimeout skips the check if the implementation declares that it ignores sessionAffinityConfig.clientIP.timeoutSeconds.
// Without a declaration, the field is assumed to work as documented.
func SettableTimeout(net *check.Network) {
	ginkgo.GinkgoHelper()
	if net.Declared(spec.AffinityTimeout) != "" {
		AsDeclared(net, spec.AffinityTimeout, "settable")
	}
}
