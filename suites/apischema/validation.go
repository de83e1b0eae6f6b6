package apischema

import (
	"context"
	"net/http"
	"regexp"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// bodiesWithBadFields are Services with an unknown or a duplicate field. The key is the field path that a warning names.
var bodiesWithBadFields = map[string]string{
	"spec.unheardOf":          `{"apiVersion":"v1","kind":"Service","metadata":{"name":"sloppy"},"spec":{"unheardOf":1,"ports":[{"port":80}]}}`,
	"spec.ports[0].unheardOf": `{"apiVersion":"v1","kind":"Service","metadata":{"name":"sloppy"},"spec":{"ports":[{"port":80,"unheardOf":1}]}}`,
	"spec.type":               `{"apiVersion":"v1","kind":"Service","metadata":{"name":"sloppy"},"spec":{"type":"ClusterIP","type":"ClusterIP","ports":[{"port":80}]}}`,
}

var _ = ginkgo.Describe("field validation", func() {
	const unknownPatch = `{"spec":{"unheardOf":1}}`

	check.It(spec.APIFieldValidationStrict, "rejects unknown and duplicate fields on create with fieldValidation Strict",
		func(ctx context.Context, cp *check.ControlPlane) {
			for field, body := range sortedByKey(bodiesWithBadFields) {
				Expect(postServiceJSON(ctx, cp, []byte(body), check.FieldValidation("Strict"))).To(check.BeRefused(), "%s", field)
				cp.NotStored(ctx, "sloppy")
			}
		})

	check.It(spec.APIFieldValidationStrict, "rejects unknown fields in updates and patches with fieldValidation Strict",
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := cp.Arrange(ctx, check.Service("sloppy"))
			body := bodiesWithBadFields["spec.unheardOf"]
			Expect(cp.Do(ctx, http.MethodPut, cp.Path("sloppy"), "application/json", []byte(body), check.FieldValidation("Strict"))).To(check.BeRefused())
			for _, patch := range []types.PatchType{types.MergePatchType, types.StrategicMergePatchType} {
				Expect(cp.Patch(ctx, "sloppy", patch, unknownPatch, check.FieldValidation("Strict"))).To(check.BeRefused(), "%s", patch)
			}
			Expect(cp.Get(ctx, "sloppy").Service).To(HaveField("ResourceVersion", svc.ResourceVersion))
			Expect(cp.MergePatch(ctx, "sloppy", `{"metadata":{"labels":{"a":"b"}}}`, check.FieldValidation("Strict"))).To(check.BeAccepted(), "without unknown fields")
		})

	check.It(spec.APIFieldValidationWarn, "warns about unknown and duplicate fields on create with fieldValidation Warn or unset", check.Claiming(spec.FeatureWarnings),
		func(ctx context.Context, cp *check.ControlPlane) {
			for field, body := range sortedByKey(bodiesWithBadFields) {
				for _, options := range [][]check.RequestOption{{check.FieldValidation("Warn")}, {}} { // Warn is the default
					a := postServiceJSON(ctx, cp, []byte(body), options...)
					Expect(a).To(check.BeAccepted(), "%s", field)
					Expect(a).To(check.Warn(field))
					Expect(cp.Delete(ctx, "sloppy")).To(check.BeAccepted())
				}
			}
		})

	check.It(spec.APIFieldValidationWarn, "warns about unknown fields in a patch when fieldValidation is unset", check.Claiming(spec.FeatureWarnings),
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("sloppy"))
			for _, patch := range []types.PatchType{types.MergePatchType, types.StrategicMergePatchType} {
				a := cp.Patch(ctx, "sloppy", patch, unknownPatch)
				Expect(a).To(check.BeAccepted(), "%s", patch)
				Expect(a).To(check.Warn("spec.unheardOf"), "%s", patch)
			}
		})

	check.It(spec.APIFieldValidationIgnore, "accepts unknown and duplicate fields without a warning with fieldValidation Ignore",
		func(ctx context.Context, cp *check.ControlPlane) {
			for field, body := range sortedByKey(bodiesWithBadFields) {
				a := postServiceJSON(ctx, cp, []byte(body), check.FieldValidation("Ignore"))
				Expect(a).To(check.BeAccepted(), "%s", field)
				Expect(warningsAbout(unknownFieldPattern+"|"+regexp.QuoteMeta(field), a)).To(BeEmpty(), "%s", field)
				Expect(cp.Delete(ctx, "sloppy")).To(check.BeAccepted())
			}
		})

	check.It(spec.APIFieldValidationValue, "rejects a fieldValidation other than Ignore, Warn or Strict",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(cp.Create(ctx, check.Service("sloppy"), check.FieldValidation("Loose"))).To(check.BeRefused())
			cp.NotStored(ctx, "sloppy")
		})
})
