package fault

import "github.com/service-conformance/conformance/framework/spec"

// Requests on Services: dry run, verbs, field validation, content types, lists, watches, warnings, schema.
var (
	DryRunStoresNew    = New("dry-run-stores-new", "A dry-run create persists the Service.", spec.APIDryRunCreate, spec.APIDryRunSilent, spec.AllocDryRunCreateKeepsNothing)
	DryRunStoresChange = New("dry-run-stores-change", "A dry-run update or patch persists the change.", spec.APIDryRunUpdate, spec.APIDryRunSilent, spec.AllocDryRunUpdateKeepsNothing)
	DryRunDeletes      = New("dry-run-deletes", "A dry-run delete deletes the Service.", spec.APIDryRunDelete, spec.APIDryRunSilent, spec.AllocDryRunDeleteKeepsAddress)
	DryRunNotValidated = New("dry-run-not-validated", "Dry-run requests are not validated.", spec.APIDryRunValidation)
	DryRunAnyValue     = New("dry-run-any-value", "Any dryRun value is treated as All.", spec.APIDryRunValue)

	PUTNeedsObject       = New("put-needs-object", "An update (PUT) cannot create a Service.", spec.APIPUTCreates)
	DeleteOfMissing      = New("delete-of-missing", "Deleting a nonexistent Service succeeds.", spec.APINotFound, spec.APIDeleteRemoves)
	CollectionUnselected = New("collection-unselected", "A deletecollection request ignores its selectors.", spec.APIDeleteCollection)
	CollectionLeaks      = New("collection-leaks", "A deletecollection request does not release cluster IPs.", spec.APIDeleteCollection)
	MethodNotFound       = New("method-not-found", "An unsupported HTTP method returns 404.", spec.APIMethodNotAllowed)
	MalformedBody500     = New("malformed-body-500", "A request body that is not a Service returns 500.", spec.APIMalformedBody)
	ProxyBadGateway      = New("proxy-bad-gateway", "The proxy subresource returns 502 if there are no endpoints.", spec.APIProxyNoEndpoints, spec.APIProxyUnknownPort)

	DiscoveryWithoutCollection = New("discovery-without-collection", "Discovery does not list deletecollection.", spec.APIDiscoveryVerbs)
	DiscoveryWithoutNames      = New("discovery-without-names", "Discovery lists neither short names nor categories.", spec.APIDiscoveryNames)
	DiscoveryWithoutStatus     = New("discovery-without-status", "Discovery does not list the status subresource.", spec.APIDiscoverySubresources)

	StrictWarns        = New("strict-warns", "fieldValidation Strict is treated as Warn.", spec.APIFieldValidationStrict)
	WarnIgnores        = New("warn-ignores", "fieldValidation Warn is treated as Ignore.", spec.APIFieldValidationWarn, spec.APIWarningForm)
	IgnoreWarns        = New("ignore-warns", "fieldValidation Ignore is treated as Warn.", spec.APIFieldValidationIgnore)
	ValidationAnyValue = New("field-validation-any-value", "An unknown fieldValidation value is ignored.", spec.APIFieldValidationValue)

	AnyIsYAML        = New("any-is-yaml", "A client that accepts any media type gets YAML.", spec.APIContentJSON)
	YAMLIsJSON       = New("yaml-is-json", "A client that requests YAML gets JSON.", spec.APIContentYaml)
	ProtobufRefused  = New("protobuf-refused", "Protobuf is not supported.", spec.APIContentProtobuf)
	AnyMediaIsRead   = New("any-media-is-read", "The Content-Type of a request is ignored.", spec.APIContentUnsupported)
	AnyMediaIsServed = New("any-media-is-served", "A client that accepts no supported media type gets JSON.", spec.APIAcceptUnsupported)

	ListEverywhere      = New("list-everywhere", "Listing one namespace returns Services from all namespaces.", spec.APIListNamespace, spec.APIListLabels)
	ListDefaultOnly     = New("list-default-only", "Listing all namespaces returns only Services in the default namespace.", spec.APIListNamespace)
	ListLabelsIgnored   = New("list-labels-ignored", "A list ignores its label selector.", spec.APIListLabels)
	ListFieldsIgnored   = New("list-fields-ignored", "A list ignores its field selector.", spec.APIListFields)
	ListFieldsTolerated = New("list-fields-tolerated", "A field selector on an unsupported field is ignored.", spec.APIListFieldsUnsupported)
	ContinueLatest      = New("continue-latest", "Later pages of a list use the latest state instead of the original snapshot.", spec.APIListChunks)
	ContinueRestarts    = New("continue-restarts", "An invalid continue token restarts the list.", spec.APIListContinueInvalid)

	WatchAllAdded        = New("watch-all-added", "A watch reports every change as ADDED.", spec.APIWatchEvents)
	WatchRepeats         = New("watch-repeats", "A watch redelivers the event at its starting resourceVersion.", spec.APIWatchFromVersion, spec.APIWatchEvents)
	WatchWithoutInitial  = New("watch-without-initial", "A watch without a resourceVersion begins with the next change.", spec.APIWatchInitial)
	WatchSelectorOfAdded = New("watch-selector-of-added", "A watch with a selector reports MODIFIED when a Service stops matching.", spec.APIWatchSelector)

	WarningCode           = New("warning-code", "Warnings have code 199.", spec.APIWarningForm)
	WarningAlways         = New("warning-always", "Every create and update returns a warning.", spec.APIWarningForm)
	NoWarningClusterIP    = New("no-warning-cluster-ip-not-canonical", "No warning is returned for non-canonical cluster IPs.", spec.APIWarningClusterIPNotCanonical)
	NoWarningNotCanonical = New("no-warning-not-canonical", "No warning is returned for non-canonical IP addresses.",
		spec.APIWarningNotCanonical, spec.APIWarningClusterIPNotCanonical)
	NoWarningExternalIPs      = New("no-warning-external-ips", "No deprecation warning is returned for externalIPs.", spec.APIWarningExternalIPs)
	NoWarningIgnoredIPs       = New("no-warning-ignored-external-ips", "No warning is returned for externalIPs on an ExternalName Service.", spec.APIWarningExternalIPsIgnored)
	NoWarningHeadless         = New("no-warning-headless", "No warning is returned for fields that a headless Service ignores.", spec.APIWarningHeadlessIgnored)
	NoWarningPreferClose      = New("no-warning-prefer-close", "No deprecation warning is returned for PreferClose.", spec.APIWarningPreferClose)
	NoWarningTopologyHints    = New("no-warning-topology-hints", "No deprecation warning is returned for the topology-aware-hints annotation.", spec.APIWarningTopologyHints)
	OpenAPIWithoutKind        = New("openapi-without-kind", "The OpenAPI schema omits the group, version and kind.", spec.APIOpenapiPublished)
	OpenAPIWithoutIPMode      = New("openapi-without-ip-mode", "The OpenAPI schema omits ipMode.", spec.APIOpenapiIPMode)
	OpenAPIWithoutField       = New("openapi-without-field", "The OpenAPI schema omits healthCheckNodePort.", spec.APIOpenapiFields)
	OpenAPIWithoutRequired    = New("openapi-without-required", "The OpenAPI schema marks no fields as required.", spec.APIOpenapiRequired)
	OpenAPIWithoutListTypes   = New("openapi-without-list-types", "The OpenAPI schema omits list types.", spec.APIOpenapiListTypes)
	OpenAPIWithoutPatchKeys   = New("openapi-without-patch-keys", "The OpenAPI schema omits patch merge keys.", spec.APIOpenapiPatchStrategy)
	OpenAPIWithoutEnumeration = New("openapi-without-enums", "The OpenAPI schema omits enum values.", spec.APIOpenapiEnums)
	OpenAPIWithoutDefaults    = New("openapi-without-defaults", "The OpenAPI schema omits defaults.", spec.APIOpenapiDefaults)
)
