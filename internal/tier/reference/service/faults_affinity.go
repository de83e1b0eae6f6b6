package service

import (
	"math"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

var affinityFaults = []faultEdit{
	{fault.New("affinity-default-client-ip", "sessionAffinity defaults to ClientIP.", spec.APISessionAffinityDefault, spec.ProxyAffinityNone, spec.ProxyInternalClusterAllEndpoints), func(b *book) {
		serviceDefaults.Find(b, affinityDefault).Replace(defaultAffinityOf(corev1.ServiceAffinityClientIP))
	}},
	{fault.New("affinity-config-kept", "sessionAffinityConfig is kept when sessionAffinity is None.",
		spec.APISessionAffinityConfigNone, spec.APISessionAffinityConfigCleared), func(b *book) {
		serviceDefaults.Find(b, affinityNoneDropsConfig).Off()
		serviceChecks.Find(b, affinityNoneHasNoConfig).Off()
	}},
	{fault.New("affinity-timeout-hour", "The session affinity timeout defaults to one hour.",
		spec.APISessionAffinityTimeoutDefault, spec.ProxyAffinityTimeoutDefault),
		func(b *book) { serviceDefaults.Find(b, affinityTimeoutDefault).Replace(defaultAffinityTimeoutOf(3600)) }},
	{fault.New("affinity-config-ignored", "The session affinity timeout is always three hours.",
		spec.APISessionAffinityConfig, spec.APISessionAffinityTimeoutPositive, spec.APISessionAffinityTimeoutMaximum), func(b *book) {
		serviceDefaults.InsertBefore(b, affinityTimeoutDefault, func(svc *corev1.Service) {
			if svc.Spec.SessionAffinity == corev1.ServiceAffinityClientIP {
				svc.Spec.SessionAffinityConfig = nil
			}
		})
	}},

	{fault.New("affinity-unsupported", "sessionAffinity accepts only None.", spec.APISessionAffinityValues), func(b *book) {
		serviceChecks.Find(b, affinityKnown).Wrap(withExtraValidation(func(_ *Rules, svc, _ *corev1.Service) field.ErrorList {
			if affinity := svc.Spec.SessionAffinity; affinity == corev1.ServiceAffinityClientIP {
				return unknownAffinity(affinity)
			}
			return nil
		}))
		serviceChecks.Find(b, affinityTimeoutInLimits).Off()
	}},
	{fault.New("affinity-unchecked", "sessionAffinity accepts any string.", spec.APISessionAffinityValues), func(b *book) {
		serviceChecks.Find(b, affinityKnown).Replace(func(_ *Rules, svc, _ *corev1.Service) field.ErrorList {
			if svc.Spec.SessionAffinity == "" {
				return field.ErrorList{field.Required(affinityPath, "")}
			}
			return nil
		})
		serviceChecks.Find(b, affinityTimeoutInLimits).Off()
		serviceChecks.Find(b, affinityNoneHasNoConfig).Off()
	}},

	{fault.New("affinity-timeout-zero", "A session affinity timeout of 0 is accepted.",
		spec.APISessionAffinityTimeoutPositive), changeAffinityTimeoutLimits(func(_, most int32) (int32, int32) { return 0, most })},
	{fault.New("affinity-timeout-below-day", "A session affinity timeout of exactly one day is rejected.",
		spec.APISessionAffinityTimeoutMaximum), changeAffinityTimeoutLimits(func(least, most int32) (int32, int32) { return least, most - 1 })},
	{fault.New("affinity-timeout-unbounded", "The session affinity timeout has no upper limit.",
		spec.APISessionAffinityTimeoutMaximum), changeAffinityTimeoutLimits(func(least, _ int32) (int32, int32) { return least, math.MaxInt32 })},
}

func changeAffinityTimeoutLimits(other func(least, most int32) (int32, int32)) func(*book) {
	return affinityTimeoutLimits.Wrapped(func(right func() (int32, int32)) func() (int32, int32) {
		return func() (int32, int32) { return other(right()) }
	})
}
