package fault

import "github.com/service-conformance/conformance/framework/spec"

// Services of type ExternalName.
var (
	ExternalNameOptional     = New("externalname-optional", "An ExternalName Service without externalName is accepted.", spec.APIExternalNameRequired)
	ExternalNameNotValidated = New("externalname-not-validated", "externalName accepts any string.", spec.APIExternalNameSyntax)
	ExternalNameNeedsDot     = New("externalname-needs-dot", "A single-label externalName is rejected.", spec.APIExternalNameSyntax)
	ExternalNameDotRefused   = New("externalname-dot-refused", "An externalName with a trailing dot is rejected.", spec.APIExternalNameTrailingDot)
	ExternalNameSilent       = New("externalname-silent", "externalName is stored without a warning on types other than ExternalName.", spec.APIExternalNameType, spec.APIWarningExternalNameIgnored)
	ExternalNameAddressed    = New("externalname-addressed", "An ExternalName Service gets IP families and cluster IPs like any other Service.",
		spec.APITypeExternalName, spec.APIClusterIPExternalNameRefused, spec.APIIPFamiliesExternalName, spec.APITypeChange)
)
