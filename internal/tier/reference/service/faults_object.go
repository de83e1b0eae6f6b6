package service

import (
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// metadataAndSelectorFaults affect the validation of metadata, the selector and the topology annotations.
var metadataAndSelectorFaults = []faultEdit{
	{fault.New("not-ratcheted", "An update is rejected if unchanged, stored addresses fail the current validation rules.",
		spec.APIRatcheting), func(b *book) { storedStays.In(b).Off() }},

	{fault.New("name-starts-with-letter", "Service names must start with a letter in every Kubernetes version.",
		spec.APINameLeadingDigit), func(b *book) { nameSyntax.In(b).Replace(fixedNameValidator(apivalidation.NameIsDNS1035Label)) }},
	{fault.New("name-subdomain", "A DNS subdomain is accepted as a Service name.",
		spec.APINameLabel), func(b *book) { nameSyntax.In(b).Replace(fixedNameValidator(apivalidation.NameIsDNSSubdomain)) }},
	{fault.New("name-short", "Service names are limited to 24 characters.", spec.APINameLabel), func(b *book) {
		createChecks.InsertAfter(b, metadataValid, func(_ *Rules, svc, _ *corev1.Service) field.ErrorList {
			if len(svc.Name) > 24 {
				return field.ErrorList{field.TooLong(metadataPath.Child("name"), svc.Name, 24)}
			}
			return nil
		})
	}},
	{fault.New("labels-unchecked", "Labels are not validated.", spec.APILabelSyntax), validateModifiedMetadata(func(m *metav1.ObjectMeta) { m.Labels = nil })},
	{fault.New("annotations-unchecked", "Annotation keys are not validated.", spec.APIAnnotationSyntax), validateModifiedMetadata(func(m *metav1.ObjectMeta) {
		m.Annotations = maps.Clone(m.Annotations)
		maps.DeleteFunc(m.Annotations, func(key, _ string) bool { return len(content.IsLabelKey(strings.ToLower(key))) > 0 })
	})},
	{fault.New("annotations-unlimited", "Annotations have no size limit.", spec.APIAnnotationsSize), validateModifiedMetadata(func(m *metav1.ObjectMeta) {
		m.Annotations = maps.Clone(m.Annotations)
		for key := range m.Annotations {
			m.Annotations[key] = ""
		}
	})},
	{fault.New("annotations-short", "Annotations are limited to 64 KiB.", spec.APIAnnotationsSize), func(b *book) {
		createChecks.InsertAfter(b, metadataValid, func(_ *Rules, svc, _ *corev1.Service) field.ErrorList {
			for key, value := range svc.Annotations {
				if len(value) > 64<<10 {
					return field.ErrorList{field.TooLong(metadataPath.Child("annotations").Key(key), "", 64<<10)}
				}
			}
			return nil
		})
	}},
	{fault.New("owners-unchecked", "A Service can have several controller owner references.",
		spec.APIOwnerOneController), validateModifiedMetadata(func(m *metav1.ObjectMeta) { m.OwnerReferences = nil })},
	{fault.New("finalizers-unqualified", "Finalizers without a domain prefix are accepted.",
		spec.APIFinalizerQualified), func(b *book) { createChecks.Find(b, finalizersQualified).Off() }},

	{fault.New("topology-mismatch-accepted", "The topology-mode and topology-aware-hints annotations can have different values.",
		spec.APITopologyAnnotationMismatch), func(b *book) { serviceChecks.Find(b, topologyAnnotationsAgree).Off() }},
	{fault.New("topology-deprecated-gone", "The deprecated topology-aware-hints annotation is rejected.",
		spec.APITopologyAnnotation), serviceChecks.Wrapped(topologyAnnotationsAgree, withExtraValidation(func(_ *Rules, svc, _ *corev1.Service) field.ErrorList {
		if _, deprecated := svc.Annotations[corev1.DeprecatedAnnotationTopologyAwareHints]; deprecated {
			return field.ErrorList{field.Forbidden(metadataPath.Child("annotations").Key(corev1.DeprecatedAnnotationTopologyAwareHints), "is gone")}
		}
		return nil
	}))},

	{fault.New("selector-empty-value", "Empty selector values are rejected.", spec.APISelectorSyntax), func(b *book) {
		serviceChecks.InsertAfter(b, selectorSyntax, func(_ *Rules, svc, _ *corev1.Service) (errs field.ErrorList) {
			for key, value := range svc.Spec.Selector {
				if value == "" {
					errs = append(errs, field.Required(selectorPath.Key(key), ""))
				}
			}
			return errs
		})
	}},
	{fault.New("selector-unchecked", "Keys and values of a selector are not validated.",
		spec.APISelectorSyntax), func(b *book) { serviceChecks.Find(b, selectorSyntax).Off() }},
	{fault.New("selector-no-alias", "An ExternalName Service with a selector is rejected.",
		spec.APISelectorExternalName), serviceChecks.Wrapped(selectorSyntax, withExtraValidation(func(_ *Rules, svc, _ *corev1.Service) field.ErrorList {
		if len(svc.Spec.Selector) > 0 && !hasClusterIP(svc) {
			return field.ErrorList{field.Forbidden(selectorPath, "may not be set for ExternalName services")}
		}
		return nil
	}))},
	{fault.New("selector-needed", "A selector is required, except on ExternalName Services and in the default namespace.",
		spec.APISelectorOptional), serviceChecks.Wrapped(selectorSyntax, withExtraValidation(func(_ *Rules, svc, _ *corev1.Service) field.ErrorList {
		if len(svc.Spec.Selector) == 0 && hasClusterIP(svc) && svc.Namespace != metav1.NamespaceDefault {
			return field.ErrorList{field.Required(selectorPath, "")}
		}
		return nil
	}))},
}

// validateModifiedMetadata returns an edit that validates a modified copy of a new Service's metadata.
func validateModifiedMetadata(change func(*metav1.ObjectMeta)) func(*book) {
	return createChecks.Wrapped(metadataValid, func(right checking) checking {
		return func(r *Rules, svc, old *corev1.Service) field.ErrorList {
			changed := &corev1.Service{ObjectMeta: svc.ObjectMeta}
			change(&changed.ObjectMeta)
			return right(r, changed, old)
		}
	})
}

func fixedNameValidator(syntax apivalidation.ValidateNameFunc) func(*Rules) apivalidation.ValidateNameFunc {
	return func(*Rules) apivalidation.ValidateNameFunc { return syntax }
}
