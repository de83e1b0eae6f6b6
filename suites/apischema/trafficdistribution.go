package apischema

import (
	"context"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

func withTrafficDistribution(preference string) check.ServiceOption {
	return check.With(func(s *corev1.Service) { s.Spec.TrafficDistribution = new(preference) })
}

func expectTrafficDistributionsKept(ctx context.Context, cp *check.ControlPlane, preferences ...string) {
	ginkgo.GinkgoHelper()
	for _, p := range preferences {
		a := cp.Create(ctx, check.Service(cp.Name("near"), withTrafficDistribution(p)))
		Expect(a).To(check.BeAccepted(), "trafficDistribution %s", p)
		Expect(check.Field(a.Service, "spec.trafficDistribution")).To(HaveValue(Equal(p)))
	}
}

// withTopologyAnnotations sets the topology-mode and the deprecated topology-aware-hints annotations. An empty value omits the annotation.
func withTopologyAnnotations(mode, hints string) check.ServiceOption {
	return check.With(func(s *corev1.Service) {
		s.Annotations = map[string]string{}
		if mode != "" {
			s.Annotations[corev1.AnnotationTopologyMode] = mode
		}
		if hints != "" {
			s.Annotations[corev1.DeprecatedAnnotationTopologyAwareHints] = hints
		}
	})
}

var _ = ginkgo.Describe("trafficDistribution", func() {
	check.It(spec.APITrafficDistributionOptional, "leaves trafficDistribution unset by default and lets an update remove it", func(ctx context.Context, cp *check.ControlPlane) {
		Expect(check.Field(cp.Arrange(ctx, check.Service("anywhere")), "spec.trafficDistribution")).To(BeNil())
		cp.Arrange(ctx, check.Service("near", withTrafficDistribution(corev1.ServiceTrafficDistributionPreferClose)))
		a := cp.MergePatch(ctx, "near", `{"spec":{"trafficDistribution":null}}`)
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.trafficDistribution")).To(BeNil())
	})

	check.It(spec.APITrafficDistributionPreferClose, "accepts trafficDistribution PreferClose", func(ctx context.Context, cp *check.ControlPlane) {
		expectTrafficDistributionsKept(ctx, cp, corev1.ServiceTrafficDistributionPreferClose)
	})

	check.It(spec.APITrafficDistributionPreferSame, "accepts trafficDistribution PreferSameZone and PreferSameNode", func(ctx context.Context, cp *check.ControlPlane) {
		expectTrafficDistributionsKept(ctx, cp, corev1.ServiceTrafficDistributionPreferSameZone, corev1.ServiceTrafficDistributionPreferSameNode)
	})

	check.It(spec.APITrafficDistributionUnknown, "rejects a trafficDistribution that Kubernetes does not define", func(ctx context.Context, cp *check.ControlPlane) {
		for _, p := range []string{"", "preferClose", "PreferFar"} {
			Expect(cp.Create(ctx, check.Service(cp.Name("far"), withTrafficDistribution(p)))).To(check.BeInvalid("spec.trafficDistribution"), "trafficDistribution %q", p)
		}
	})
})

var _ = ginkgo.Describe("the topology annotation", func() {
	check.It(spec.APITopologyAnnotation, "accepts the topology-mode annotation, the deprecated topology-aware-hints annotation, or both", func(ctx context.Context, cp *check.ControlPlane) {
		for _, form := range [][2]string{{"Auto", ""}, {"", "Auto"}, {"Auto", "Auto"}} {
			sent := check.Service(cp.Name("topology"), withTopologyAnnotations(form[0], form[1]))
			a := cp.Create(ctx, sent)
			Expect(a).To(check.BeAccepted(), "annotations %v", sent.Annotations)
			Expect(check.Field(a.Service, "metadata.annotations")).To(Equal(sent.Annotations))
		}
	})

	check.It(spec.APITopologyAnnotationMismatch, "rejects topology-mode and topology-aware-hints annotations with different values", func(ctx context.Context, cp *check.ControlPlane) {
		a := cp.Create(ctx, check.Service("topology", withTopologyAnnotations("Auto", "Disabled")))
		Expect(a).To(check.BeInvalid("metadata.annotations[" + corev1.AnnotationTopologyMode + "]"))
		cp.NotStored(ctx, "topology")
	})
})
