package apischema

import (
	"context"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

const affinityTimeoutPath = "spec.sessionAffinityConfig.clientIP.timeoutSeconds"

func withAffinity(affinity corev1.ServiceAffinity) check.ServiceOption {
	return check.With(func(s *corev1.Service) { s.Spec.SessionAffinity = affinity })
}

func withAffinityTimeout(seconds int32) check.ServiceOption {
	return check.With(func(s *corev1.Service) {
		s.Spec.SessionAffinity = corev1.ServiceAffinityClientIP
		s.Spec.SessionAffinityConfig = &corev1.SessionAffinityConfig{ClientIP: &corev1.ClientIPConfig{TimeoutSeconds: new(seconds)}}
	})
}

// expectAffinityTimeout asserts that the request was accepted, and that the Service has this session affinity timeout.
func expectAffinityTimeout(a check.Response, seconds int32, when string) {
	ginkgo.GinkgoHelper()
	Expect(a).To(check.BeAccepted(), when)
	Expect(check.Field(a.Service, "spec.sessionAffinityConfig")).NotTo(BeNil(), when)
	Expect(check.Field(a.Service, "spec.sessionAffinityConfig.clientIP")).NotTo(BeNil(), when)
	Expect(check.Field(a.Service, "spec.sessionAffinityConfig.clientIP.timeoutSeconds")).To(HaveValue(Equal(seconds)), when)
}

var _ = ginkgo.Describe("session affinity", func() {
	check.It(spec.APISessionAffinityValues, "accepts sessionAffinity ClientIP and None", func(ctx context.Context, cp *check.ControlPlane) {
		for _, affinity := range []corev1.ServiceAffinity{corev1.ServiceAffinityClientIP, corev1.ServiceAffinityNone} {
			a := cp.Create(ctx, check.Service(cp.Name("affinity"), withAffinity(affinity)))
			Expect(a).To(check.BeAccepted(), "sessionAffinity %s", affinity)
			Expect(check.Field(a.Service, "spec.sessionAffinity")).To(Equal(affinity))
		}
	})

	check.It(spec.APISessionAffinityValues, "rejects a sessionAffinity other than ClientIP or None", func(ctx context.Context, cp *check.ControlPlane) {
		for _, affinity := range []corev1.ServiceAffinity{"clientIP", "none", "Cookie"} {
			a := cp.Create(ctx, check.Service(cp.Name("affinity"), withAffinity(affinity)))
			Expect(a).To(check.BeInvalid("spec.sessionAffinity"), "sessionAffinity %s", affinity)
		}
	})

	check.It(spec.APISessionAffinityDefault, "defaults sessionAffinity to None", func(ctx context.Context, cp *check.ControlPlane) {
		for _, fields := range []string{`"type":"ClusterIP"`, `"sessionAffinity":""`} {
			a := createFromJSON(ctx, cp, cp.Name("affinity"), fields)
			Expect(a).To(check.BeAccepted(), fields)
			Expect(check.Field(a.Service, "spec.sessionAffinity")).To(Equal(corev1.ServiceAffinityNone), fields)
		}
	})

	check.It(spec.APISessionAffinityConfig, "stores and updates timeoutSeconds in sessionAffinityConfig", func(ctx context.Context, cp *check.ControlPlane) {
		expectAffinityTimeout(cp.Create(ctx, check.Service("sticky", withAffinityTimeout(600))), 600, "created with timeoutSeconds 600")
		expectAffinityTimeout(cp.Get(ctx, "sticky"), 600, "stored with timeoutSeconds 600")
		expectAffinityTimeout(cp.MergePatch(ctx, "sticky", `{"spec":{"sessionAffinityConfig":{"clientIP":{"timeoutSeconds":700}}}}`), 700, "timeoutSeconds changed to 700")
	})

	check.It(spec.APISessionAffinityConfigNone, "rejects or drops sessionAffinityConfig when sessionAffinity is None", func(ctx context.Context, cp *check.ControlPlane) {
		a := cp.Create(ctx, check.Service("none", withAffinityTimeout(600), withAffinity(corev1.ServiceAffinityNone)))
		if !a.Accepted() {
			Expect(a).To(check.BeInvalid("spec.sessionAffinityConfig"))
			return
		}
		Expect(check.Field(a.Service, "spec.sessionAffinityConfig")).To(BeNil())
		Expect(check.Field(getStoredService(ctx, cp, "none"), "spec.sessionAffinityConfig")).To(BeNil(), "as stored")
	})

	check.It(spec.APISessionAffinityConfigCleared, "clears sessionAffinityConfig when sessionAffinity changes to None", func(ctx context.Context, cp *check.ControlPlane) {
		cp.Arrange(ctx, check.Service("sticky", withAffinityTimeout(600)))
		a := cp.MergePatch(ctx, "sticky", `{"spec":{"sessionAffinity":"None"}}`)
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.sessionAffinity")).To(Equal(corev1.ServiceAffinityNone))
		Expect(check.Field(a.Service, "spec.sessionAffinityConfig")).To(BeNil())
	})
})

var _ = ginkgo.Describe("the timeout of session affinity", func() {
	check.It(spec.APISessionAffinityTimeoutPositive, "requires a session affinity timeoutSeconds of at least 1", func(ctx context.Context, cp *check.ControlPlane) {
		expectAffinityTimeout(cp.Create(ctx, check.Service("second", withAffinityTimeout(1))), 1, "timeoutSeconds 1")
		for _, seconds := range []int32{0, -1} {
			a := cp.Create(ctx, check.Service(cp.Name("short"), withAffinityTimeout(seconds)))
			Expect(a).To(check.BeInvalid(affinityTimeoutPath), "timeoutSeconds %d", seconds)
		}
	})

	check.It(spec.APISessionAffinityTimeoutMaximum, "accepts a session affinity timeoutSeconds of 86400", func(ctx context.Context, cp *check.ControlPlane) {
		expectAffinityTimeout(cp.Create(ctx, check.Service("day", withAffinityTimeout(86400))), 86400, "timeoutSeconds 86400 (one day)")
	})

	check.It(spec.APISessionAffinityTimeoutMaximum, "rejects a session affinity timeoutSeconds above 86400", func(ctx context.Context, cp *check.ControlPlane) {
		Expect(cp.Create(ctx, check.Service("longer", withAffinityTimeout(86401)))).To(check.BeInvalid(affinityTimeoutPath), "on create")
		svc := cp.Arrange(ctx, check.Service("day", withAffinity(corev1.ServiceAffinityClientIP)))
		withAffinityTimeout(86401)(svc)
		Expect(cp.Update(ctx, svc)).To(check.BeInvalid(affinityTimeoutPath), "on update")
	})

	check.It(spec.APISessionAffinityTimeoutDefault, "defaults the session affinity timeoutSeconds to 10800 on create", func(ctx context.Context, cp *check.ControlPlane) {
		for _, config := range []string{``, `,"sessionAffinityConfig":{}`, `,"sessionAffinityConfig":{"clientIP":{}}`} {
			expectAffinityTimeout(createFromJSON(ctx, cp, cp.Name("sticky"), `"sessionAffinity":"ClientIP"`+config), 10800, "ClientIP"+config)
		}
	})

	check.It(spec.APISessionAffinityTimeoutDefault, "defaults timeoutSeconds to 10800 when an update removes it or enables ClientIP affinity", func(ctx context.Context, cp *check.ControlPlane) {
		cp.Arrange(ctx, check.Service("sticky", withAffinityTimeout(600)))
		expectAffinityTimeout(cp.MergePatch(ctx, "sticky", `{"spec":{"sessionAffinityConfig":null}}`), 10800, "after removing sessionAffinityConfig")
		cp.Arrange(ctx, check.Service("fickle"))
		expectAffinityTimeout(cp.MergePatch(ctx, "fickle", `{"spec":{"sessionAffinity":"ClientIP"}}`), 10800, "after setting sessionAffinity to ClientIP")
	})
})
