package apischema

import (
	"context"
	"fmt"
	"strings"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

func withSelector(selector map[string]string) check.ServiceOption {
	return check.With(func(s *corev1.Service) { s.Spec.Selector = selector })
}

var _ = ginkgo.Describe("the selector", func() {
	check.It(spec.APISelectorOptional, "accepts a Service whose selector is unset, empty or removed by an update", func(ctx context.Context, cp *check.ControlPlane) {
		some := withSelector(map[string]string{"app": "a"})
		for _, selector := range []map[string]string{nil, {}} {
			svc := expectAcceptedWithControl(ctx, cp, withSelector(selector), some, nil)
			Expect(check.Field(svc, "spec.selector")).To(BeEmpty())
		}
		a := cp.Create(ctx, check.Service("selecting", some))
		if !a.Accepted() {
			check.Abort("cannot test the update because a Service with a selector was rejected: %s", a)
		}
		svc := a.Service
		svc.Spec.Selector = nil
		a = cp.Update(ctx, svc)
		Expect(a).To(check.BeAccepted(), "an update that removes the selector")
		Expect(check.Field(a.Service, "spec.selector")).To(BeEmpty())
	})

	check.It(spec.APISelectorExternalName, "accepts a selector on an ExternalName Service", func(ctx context.Context, cp *check.ControlPlane) {
		a := cp.Create(ctx, check.Service("alias", check.ExternalName("example.com"), withSelector(map[string]string{"app": "a"})))
		Expect(a).To(check.BeAccepted())
	})

	check.It(spec.APISelectorSyntax, "accepts a selector with valid label keys and values", func(ctx context.Context, cp *check.ControlPlane) {
		selector := map[string]string{"app": "", "example.com/tier": "Front_end.1", strings.Repeat("k", 63): strings.Repeat("v", 63)}
		a := cp.Create(ctx, check.Service("labels", withSelector(selector)))
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.selector")).To(Equal(selector))
	})

	check.It(spec.APISelectorSyntax, "rejects a selector with an invalid label key or value", func(ctx context.Context, cp *check.ControlPlane) {
		for _, label := range [][2]string{
			{"a b", "v"}, {"", "v"}, {strings.Repeat("k", 64), "v"}, {"Upper.com/k", "v"},
			{"k", "a b"}, {"k", "-v"}, {"k", strings.Repeat("v", 64)},
		} {
			// Some Kubernetes versions append the key to the field path.
			Expect(cp.Create(ctx, check.Service(cp.Name("label"), withSelector(map[string]string{label[0]: label[1]})))).
				To(check.BeInvalid("spec.selector", fmt.Sprintf("spec.selector[%s]", label[0])), "label %q: %q", label[0], label[1])
		}
	})
})
