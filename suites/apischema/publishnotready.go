package apischema

import (
	"context"
	"net/http"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

var _ = ginkgo.Describe("publishNotReadyAddresses", func() {
	check.It(spec.APIPublishNotReadyAddresses, "defaults publishNotReadyAddresses to false", func(ctx context.Context, cp *check.ControlPlane) {
		Expect(check.Field(cp.Arrange(ctx, check.Service("ready")), "spec.publishNotReadyAddresses")).To(BeFalse(), "publishNotReadyAddresses is set")
	})

	check.It(spec.APIPublishNotReadyAddresses, "stores publishNotReadyAddresses as true or false and rejects a string value", func(ctx context.Context, cp *check.ControlPlane) {
		publish := check.With(func(s *corev1.Service) { s.Spec.PublishNotReadyAddresses = true })
		Expect(check.Field(cp.Arrange(ctx, check.Service("peers", check.Headless(), publish)), "spec.publishNotReadyAddresses")).To(BeTrue(), "publishNotReadyAddresses is set")
		a := cp.MergePatch(ctx, "peers", `{"spec":{"publishNotReadyAddresses":false}}`)
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.publishNotReadyAddresses")).To(BeFalse(), "publishNotReadyAddresses is set")
		Expect(cp.MergePatch(ctx, "peers", `{"spec":{"publishNotReadyAddresses":"true"}}`)).To(check.BeRefused(), "a string instead of a boolean")
		a = createFromJSON(ctx, cp, "text", `"publishNotReadyAddresses":"true"`)
		Expect(a).To(check.BeRefusedWith(http.StatusBadRequest, metav1.StatusReasonBadRequest), "a string instead of a boolean")
	})
})
