package fault

import "github.com/service-conformance/conformance/framework/spec"

// IP families, the policy, and the change between single-stack and dual-stack.
var (
	IPFamiliesNotShown = New("ip-families-not-shown", "ipFamilies is left empty.", spec.APIIPFamiliesDefault, spec.APISingleStack, spec.APIHeadlessFamilies,
		spec.APIHeadlessSelectorlessFamilies)
	IPFamiliesDefaultLast = New("ip-families-default-last", "The last configured Service CIDR determines the default IP family.",
		spec.APIIPFamiliesDefault, spec.APIHeadlessFamilies, spec.APIHeadlessSelectorlessFamilies, spec.APISingleStack)
	IPFamiliesReordered = New("ip-families-reordered", "The requested IP families are reordered to match the cluster's order.",
		spec.APIIPFamiliesChosen, spec.APIClusterIPsOnePerFamily)
	IPFamiliesIgnored  = New("ip-families-ignored", "The requested IP family is ignored.", spec.APIIPFamiliesChosen, spec.APISingleStack)
	IPFamiliesUnknown  = New("ip-families-unknown", "An IP family that is not configured in the cluster is silently dropped.", spec.APIIPFamiliesNotConfigured, spec.APIIPFamiliesValues)
	IPFamiliesMerged   = New("ip-families-merged", "Duplicate entries in ipFamilies are merged.", spec.APIIPFamiliesAtMostTwo)
	IPFamiliesRestored = New("ip-families-restored", "Updates to ipFamilies are ignored.",
		spec.APIIPFamiliesPrimaryImmutable, spec.APIHeadlessPrimaryFamilyImmutable, spec.APIIPFamiliesSecondaryNeedsPolicy, spec.APIIPFamiliesRemovalNeedsSingleStack)
	HeadlessFamiliesMutable = New("headless-families-mutable", "ipFamilies is mutable on a headless Service, and resets to the default if an update omits it.",
		spec.APIHeadlessPrimaryFamilyImmutable)

	IPFamilyPolicyIgnored = New("ip-family-policy-ignored", "A second IP family or cluster IP is accepted with SingleStack.",
		spec.APIClusterIPsPolicy, spec.APIIPFamiliesPolicy, spec.APIIPFamiliesSecondaryNeedsPolicy)
	IPFamilyPolicyReset        = New("ip-family-policy-reset", "An update that omits ipFamilyPolicy makes the Service single-stack.", spec.APIIPFamilyPolicyKept)
	IPFamilyPolicyNotValidated = New("ip-family-policy-not-validated", "ipFamilyPolicy accepts any string.", spec.APIIPFamilyPolicyValues)
	PreferDualStackUnknown     = New("prefer-dual-stack-unknown", "ipFamilyPolicy PreferDualStack is not recognized.", spec.APIIPFamilyPolicyValues, spec.APIPreferDualStack, spec.APIPreferDualStackOnSingleStack)
	DualStackByDefault         = New("dual-stack-by-default", "ipFamilyPolicy defaults to PreferDualStack.", spec.APIIPFamilyPolicyDefault, spec.APIIPFamiliesDefault)
	SingleStackGetsBoth        = New("single-stack-gets-both", "A SingleStack Service gets both families of a dual-stack cluster.", spec.APISingleStack, spec.APIIPFamiliesDefault)
	DualStackNotCompleted      = New("dual-stack-not-completed", "A dual-stack Service gets only the IP families that it specifies.",
		spec.APIPreferDualStack, spec.APIRequireDualStack, spec.APIDualStackCompletesFamilies, spec.APIDualStackUpgrade, spec.APIIPFamiliesDefault,
		spec.APIHeadlessSelectorlessFamilies)
	PreferDualStackRefused   = New("prefer-dual-stack-refused", "PreferDualStack is rejected on a single-stack cluster.", spec.APIPreferDualStackOnSingleStack)
	RequireDualStackAsPrefer = New("require-dual-stack-as-prefer", "RequireDualStack is treated as PreferDualStack on a single-stack cluster.",
		spec.APIRequireDualStackOnSingleStack)

	DualStackRemovalIgnored = New("dual-stack-removal-ignored", "An update that removes the secondary IP family or cluster IP of a dual-stack Service is ignored.",
		spec.APIIPFamiliesRemovalNeedsSingleStack)
	DualStackUpgradeNoAddress = New("dual-stack-upgrade-no-address", "Converting a Service to dual-stack adds the IP family but no cluster IP.", spec.APIDualStackUpgrade)
	DualStackDowngradeLeaks   = New("dual-stack-downgrade-leaks", "Converting a Service to single-stack does not release its secondary cluster IP.", spec.APIDualStackDowngrade)
	DualStackPolicyFixed      = New("dual-stack-policy-fixed", "A dual-stack Service cannot change to the other dual-stack policy.", spec.APIDualStackPolicyChange)
)
