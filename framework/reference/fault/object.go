package fault

import "github.com/service-conformance/conformance/framework/spec"

// A Service as an API object.
var (
	TypeMetaUnchecked = New("type-meta-unchecked", "apiVersion and kind are stored without validation.",
		spec.APIVersionReturned, spec.APIVersionUnrecognized, spec.APIKindInferred, spec.APIKindMatchesEndpoint, spec.APIKindImmutable)

	NotRatcheted = New("not-ratcheted", "An update is rejected if unchanged, stored addresses fail the current validation rules.", spec.APIRatcheting)

	OwnersDropped         = New("owners-dropped", "Owner references are not stored.", spec.APIMetadataPreserved)
	UIDOfClient           = New("uid-of-client", "A new Service keeps the uid that the client sent.", spec.APISystemMetadata)
	UIDIgnored            = New("uid-ignored", "An update can specify any uid.", spec.APIUidImmutable)
	GenerateNameConstant  = New("generate-name-constant", "A generateName prefix always produces the same name.", spec.APIGenerateName)
	GenerateNameLong      = New("generate-name-long", "A long generateName prefix is not truncated.", spec.APIGenerateName)
	NameOptional          = New("name-optional", "A Service without a name is given one.", spec.APINameRequired)
	CreateIdempotent      = New("create-idempotent", "Creating a Service with an existing name returns the existing Service.", spec.APINameUnique, spec.APIFinalizerHolds)
	URLNameWins           = New("url-name-wins", "The name in the URL overrides the name in the request body.", spec.APINameMatchesUrl)
	URLNamespaceWins      = New("url-namespace-wins", "The namespace in the URL overrides the namespace in the request body.", spec.APINameMatchesUrl)
	NamespaceDefaulted    = New("namespace-defaulted", "A Service for a nonexistent namespace is created in the default namespace.", spec.APINamespaceExists)
	FinalizersUnqualified = New("finalizers-unqualified", "Finalizers without a domain prefix are accepted.", spec.APIFinalizerQualified)
	FinalizersIgnored     = New("finalizers-ignored", "Finalizers do not block the deletion of a Service.", spec.APIFinalizerHolds)
	AnnotationsUnchecked  = New("annotations-unchecked", "Annotation keys are not validated.", spec.APIAnnotationSyntax)
	AnnotationsUnlimited  = New("annotations-unlimited", "Annotations have no size limit.", spec.APIAnnotationsSize)
	AnnotationsShort      = New("annotations-short", "Annotations are limited to 64 KiB.", spec.APIAnnotationsSize)
	OwnersUnchecked       = New("owners-unchecked", "A Service can have several controller owner references.", spec.APIOwnerOneController)
	LabelsUnchecked       = New("labels-unchecked", "Labels are not validated.", spec.APILabelSyntax)

	NameShort            = New("name-short", "Service names are limited to 24 characters.", spec.APINameLabel)
	NameSubdomain        = New("name-subdomain", "A DNS subdomain is accepted as a Service name.", spec.APINameLabel)
	NameStartsWithLetter = New("name-starts-with-letter", "Service names must start with a letter in every Kubernetes version.", spec.APINameLeadingDigit)

	StaleWriteWins             = New("stale-write-wins", "The resourceVersion in an update or patch is not checked.", spec.APIStaleUpdate, spec.APIStalePatch)
	ResourceVersionRequired    = New("resource-version-required", "An update without a resourceVersion is rejected.", spec.APIUnconditionalUpdate)
	ResourceVersionOfSpec      = New("resource-version-of-spec", "resourceVersion changes only when the spec changes.", spec.APIResourceVersionChanges)
	UnchangedWritten           = New("unchanged-written", "A no-op request changes resourceVersion.", spec.APIResourceVersionChanges)
	ResourceVersionDropped     = New("resource-version-dropped", "The resourceVersion of a new Service is ignored.", spec.APIResourceVersionOnCreate)
	ResourceVersionServerError = New("resource-version-server-error", "A non-numeric resourceVersion returns a server error.", spec.APIResourceVersionClientError)
	PatchFromCache             = New("patch-from-cache", "Patches are applied to a stale copy of the Service, cached by the first patch.", spec.APIConcurrentPatches)
	PreconditionsIgnored       = New("preconditions-ignored", "Delete preconditions are ignored.", spec.APIDeletePreconditions)

	NotReadyLost        = New("publish-not-ready-lost", "publishNotReadyAddresses is not stored on create.", spec.APISpecPreserved, spec.APIPublishNotReadyAddresses)
	UpdateMerges        = New("update-merges", "An update that omits selector and externalIPs preserves them.", spec.APIUpdateReplaces, spec.APISelectorOptional)
	UnknownFieldsStored = New("unknown-fields-stored", "Unknown fields are kept in an annotation.", spec.APIUnknownFieldDropped)

	StatusOnCreate      = New("status-on-create", "A create stores the status that is sent with it.", spec.APIStatusIgnored)
	StatusOnUpdate      = New("status-on-update", "An update stores the status that is sent with it.", spec.APIStatusIgnored, spec.APISpecKeepsStatus)
	StatusClearedBySpec = New("status-cleared-by-spec", "An update of the main resource clears the status.", spec.APISpecKeepsStatus)
	StatusNotStored     = New("status-not-stored", "The status subresource stores no status.", spec.APIStatusStored)
	StatusTakesSpec     = New("status-takes-spec", "The status subresource stores the spec that is sent with it.", spec.APIStatusKeepsSpec)
	StatusKeepsMetadata = New("status-keeps-metadata", "The status subresource ignores changes to labels and annotations.", spec.APIStatusMetadata)
	StatusCreates       = New("status-creates", "Updating the status of a nonexistent Service creates the Service.", spec.APIStatusNotCreated)
)
