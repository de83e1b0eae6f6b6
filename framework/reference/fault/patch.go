package fault

import "github.com/service-conformance/conformance/framework/spec"

// Patches and server-side apply.
var (
	JSONPatchFirstOnly = New("json-patch-first-only", "Only the first operation of a JSON patch is applied.", spec.APIJSONPatch, spec.APIJSONPatchAtomic)
	JSONPatchPartial   = New("json-patch-partial", "When a JSON patch operation fails, the preceding operations are still applied.", spec.APIJSONPatchAtomic)
	JSONPatchValueNull = New("json-patch-value-null", "A missing value in a JSON patch is treated as null.", spec.APIJSONPatchValue)
	MergePatchNulls    = New("merge-patch-nulls", "A null value in a JSON merge patch does not remove the field.", spec.APIMergePatch)
	PatchRefusalLost   = New("patch-refusal-lost", "A patch with an invalid result returns the unchanged Service instead of an error.", spec.APIPatchValidation, spec.APIStrategicMergeClientError)
	PatchMalformed500  = New("patch-malformed-500", "A malformed patch returns 500.", spec.APIPatchMalformed, spec.APIResourceVersionClientError)

	PatchedPortsByNumber = New("patched-ports-by-number", "A patch merges ports that have the same number.",
		spec.APIJSONPatchSameNumber, spec.APIMergePatchSameNumber, spec.APIStrategicMergeSameNumber, spec.APIStrategicMergePorts, spec.APIApplyPortKeys, spec.APIApplyPortProtocolDefault)
	StrategicMergePlain    = New("strategic-merge-plain", "A strategic merge patch is treated as a JSON merge patch.", spec.APIStrategicMergePorts, spec.APIStrategicMergeSameNumber)
	StrategicMergeWithout  = New("strategic-merge-without-directives", "The directives of a strategic merge patch are dropped.", spec.APIStrategicMergePorts)
	StrategicMergeMapWhole = New("strategic-merge-map-whole", "A strategic merge patch replaces labels and selector as a whole.", spec.APIStrategicMergeMap)

	StrategicMergeServerError = New("strategic-merge-server-error", "A strategic merge patch that cannot be applied returns a server error.", spec.APIStrategicMergeClientError)

	ApplyNeedsObject     = New("apply-needs-object", "Server-side apply cannot create a Service.", spec.APIApplyCreates, spec.APIApplyYaml)
	ApplyJSONOnly        = New("apply-json-only", "Server-side apply accepts only JSON.", spec.APIApplyYaml)
	ApplyManagerOptional = New("apply-manager-optional", "A server-side apply without a fieldManager is attributed to \"unknown\".", spec.APIApplyManagerRequired)
	ManagedFieldsHidden  = New("managed-fields-hidden", "metadata.managedFields is not returned.", spec.APIApplyManagedFields)
	ApplyForces          = New("apply-forces", "Every server-side apply is forced.",
		spec.APIApplyConflict, spec.APIApplyForce, spec.APIApplyUpdateConflict, spec.APIApplyAtomicLists, spec.APIApplyPortKeys, spec.APIApplyConditionsKeys)
	ApplyForceIgnored = New("apply-force-ignored", "Server-side apply ignores the force option.", spec.APIApplyForce, spec.APIApplyAtomicLists)
	ApplyOneManager   = New("apply-one-manager", "Every server-side apply is attributed to the same field manager.",
		spec.APIApplyManagedFields, spec.APIApplyConflict, spec.APIApplyForce, spec.APIApplyShared, spec.APIApplyRemovesOwn, spec.APIApplyPortKeys, spec.APIApplyConditionsKeys)
	ApplyKeepsOwn = New("apply-keeps-own", "Fields that a field manager omits from its configuration are not removed.",
		spec.APIApplyShared, spec.APIApplyRemovesOwn, spec.APIApplyPortKeys, spec.APIApplyPortProtocolDefault)
	UpdatesUnowned         = New("updates-unowned", "An update after a server-side apply is not attributed to any field manager.", spec.APIApplyUpdateConflict)
	ApplyDuplicateLastWins = New("apply-duplicate-last-wins", "Server-side apply accepts duplicate ports and keeps the last one.", spec.APIApplyPortDuplicate)
	ApplyServerError       = New("apply-server-error", "A server-side apply that does not match the schema returns a server error.", spec.APIApplyClientError)
	ApplySelectorsGranular = New("apply-selectors-granular", "Server-side apply merges the selector with the stored one.", spec.APIApplyAtomicLists)
)
