package fault

import "github.com/service-conformance/conformance/framework/spec"

// Session affinity.
var (
	AffinityUnsupported     = New("affinity-unsupported", "sessionAffinity accepts only None.", spec.APISessionAffinityValues)
	AffinityUnchecked       = New("affinity-unchecked", "sessionAffinity accepts any string.", spec.APISessionAffinityValues)
	AffinityDefaultClientIP = New("affinity-default-client-ip", "sessionAffinity defaults to ClientIP.", spec.APISessionAffinityDefault)
	AffinityConfigIgnored   = New("affinity-config-ignored", "The session affinity timeout is always three hours.",
		spec.APISessionAffinityConfig, spec.APISessionAffinityTimeoutPositive, spec.APISessionAffinityTimeoutMaximum)
	AffinityConfigKept = New("affinity-config-kept", "sessionAffinityConfig is kept when sessionAffinity is None.",
		spec.APISessionAffinityConfigNone, spec.APISessionAffinityConfigCleared)
	AffinityTimeoutZero      = New("affinity-timeout-zero", "A session affinity timeout of 0 is accepted.", spec.APISessionAffinityTimeoutPositive)
	AffinityTimeoutBelowDay  = New("affinity-timeout-below-day", "A session affinity timeout of exactly one day is rejected.", spec.APISessionAffinityTimeoutMaximum)
	AffinityTimeoutUnbounded = New("affinity-timeout-unbounded", "The session affinity timeout has no upper limit.", spec.APISessionAffinityTimeoutMaximum)
	AffinityTimeoutHour      = New("affinity-timeout-hour", "The session affinity timeout defaults to one hour.",
		spec.APISessionAffinityTimeoutDefault, spec.ProxyAffinityTimeoutDefault)
)
