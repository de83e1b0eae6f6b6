package apiserver

import (
	"errors"
	"net/http"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

var responseFaults = []requestFaultEdit{
	{fault.New("any-is-yaml", "A client that accepts any media type gets YAML.",
		spec.APIContentJSON), changeEncoding(func(r *http.Request, e encoding) (encoding, error) {
		if e.media == mediaJSON && r.Header.Get("Accept") == "*/*" {
			e.media = mediaYAML
		}
		return e, nil
	})},
	{fault.New("yaml-is-json", "A client that requests YAML gets JSON.",
		spec.APIContentYaml), changeEncoding(func(_ *http.Request, e encoding) (encoding, error) {
		if e.media == mediaYAML {
			e.media = mediaJSON
		}
		return e, nil
	})},
	{fault.New("protobuf-refused", "Protobuf is not supported.",
		spec.APIContentProtobuf), changeEncoding(func(_ *http.Request, e encoding) (encoding, error) {
		if e.media == mediaProtobuf {
			return encoding{}, notAcceptable()
		}
		return e, nil
	})},
	{fault.New("any-media-is-served", "A client that accepts no supported media type gets JSON.",
		spec.APIAcceptUnsupported), mediaNegotiated.Wrapped(func(right negotiateRule) negotiateRule {
		return func(r *http.Request, watch bool) (encoding, error) {
			e, err := right(r, watch)
			if err != nil {
				return encoding{media: mediaJSON}, nil
			}
			return e, nil
		}
	})},
	{fault.New("method-not-found", "An unsupported HTTP method returns 404.",
		spec.APIMethodNotAllowed), func(b *requestBook) { methodRefused.In(b).Replace(unknownPath) }},
	{fault.New("proxy-bad-gateway", "The proxy subresource returns 502 if there are no endpoints.",
		spec.APIProxyNoEndpoints, spec.APIProxyUnknownPort), noEndpointAnswers.Replaced(func(name string) error {
		return apierrors.NewGenericServerResponse(http.StatusBadGateway, "get", services.groupResource(), name, "no endpoint answers", 0, false)
	})},
	{fault.New("proxy-first-port", "The proxy subresource forwards to the first port of a Service, whichever port the URL selects.",
		spec.ProxySubresourceForwards), selectProxyPort.Wrapped(func(right proxyPortRule) proxyPortRule {
		return func(svc *corev1.Service, port string) *corev1.ServicePort {
			if right(svc, port) == nil {
				return nil
			}
			return &svc.Spec.Ports[0]
		}
	})},
	{fault.New("proxy-drops-query", "The proxy subresource does not forward the query of a request.",
		spec.ProxySubresourceForwards), proxyRequestURI.Replaced(func(rq *request) string { return "/" + rq.rest })},
	{fault.New("warning-code", "Warnings have code 199.",
		spec.APIWarningForm), warningWritten.Wrapped(func(right func(string) (string, error)) func(string) (string, error) {
		return func(text string) (string, error) {
			header, err := right(text)
			if err != nil {
				return "", err
			}
			return "199" + header[3:], nil
		}
	})},
	{fault.New("warning-always", "Every create and update warns that externalName is ignored, even if it is unset.",
		spec.APIWarningForm), warned.Wrapped(func(right warningRule) warningRule {
		return func(s *Server, svc *corev1.Service, subresource string) []string {
			return append(right(s, svc, subresource), "spec.externalName is ignored")
		}
	})},
	{fault.New("managed-fields-hidden", "metadata.managedFields is not returned.", spec.APIApplyManagedFields), serviceSeen.Wrapped(func(right viewRule) viewRule {
		return func(s *Server, svc *corev1.Service) *corev1.Service {
			seen := right(s, svc).DeepCopy()
			seen.ManagedFields = nil
			return seen
		}
	})},
	{fault.New("discovery-without-status", "Discovery does not list the status subresource.",
		spec.APIDiscoverySubresources), changeDiscovery(func(list []metav1.APIResource) []metav1.APIResource {
		return slices.DeleteFunc(list, func(r metav1.APIResource) bool { return r.Name == services.name+"/status" })
	})},
	{fault.New("discovery-without-collection", "Discovery does not list deletecollection.",
		spec.APIDiscoveryVerbs), changeDiscovery(func(list []metav1.APIResource) []metav1.APIResource {
		list[0].Verbs = slices.DeleteFunc(slices.Clone(list[0].Verbs), func(v string) bool { return v == "deletecollection" })
		return list
	})},
	{fault.New("discovery-without-names", "Discovery lists neither short names nor categories.",
		spec.APIDiscoveryNames), changeDiscovery(func(list []metav1.APIResource) []metav1.APIResource {
		list[0].ShortNames, list[0].Categories = nil, nil
		return list
	})},
}

func changeEncoding(change func(r *http.Request, e encoding) (encoding, error)) func(*requestBook) {
	return mediaNegotiated.Wrapped(func(right negotiateRule) negotiateRule {
		return func(r *http.Request, watch bool) (encoding, error) {
			e, err := right(r, watch)
			if err != nil {
				return e, err
			}
			return change(r, e)
		}
	})
}

func changeDiscovery(change func([]metav1.APIResource) []metav1.APIResource) func(*requestBook) {
	return discovered.Wrapped(func(right discoveryRule) discoveryRule {
		return func(res *resource) []metav1.APIResource { return change(right(res)) }
	})
}

var requestBodyFaults = []requestFaultEdit{
	{fault.New("any-media-is-read", "The Content-Type of a request is ignored.",
		spec.APIContentUnsupported), mediaRead.Wrapped(func(right func(string, []string) (string, error)) func(string, []string) (string, error) {
		return func(media string, accepted []string) (string, error) {
			read, err := right(media, accepted)
			if err != nil {
				return accepted[0], nil
			}
			return read, nil
		}
	})},
	{fault.New("malformed-body-500", "A request body that is not a Service returns 500.",
		spec.APIMalformedBody), bodyRefused.Replaced(func(message string) error { return apierrors.NewInternalError(errors.New(message)) })},
	{fault.New("type-meta-unchecked", "apiVersion and kind are stored without validation.",
		spec.APIVersionReturned, spec.APIVersionUnrecognized, spec.APIKindInferred, spec.APIKindMatchesEndpoint,
		spec.APIKindImmutable), objectRead.Replaced(func(s *Server, res *resource, _ runtime.Decoder, data []byte) (object, error) {
		obj := res.newObject()
		if err := yaml.Unmarshal(data, obj); err != nil {
			return nil, apierrors.NewBadRequest(err.Error())
		}
		res.strategy.defaults(s, obj)
		return obj, nil
	})},
	{fault.New("unknown-fields-stored", "Unknown fields are kept in an annotation.",
		spec.APIUnknownFieldDropped), objectRead.Wrapped(func(right decodeRule) decodeRule {
		return func(s *Server, res *resource, decoder runtime.Decoder, data []byte) (object, error) {
			obj, err := right(s, res, decoder, data)
			if obj != nil {
				annotateUnknownFields(obj, data)
			}
			return obj, err
		}
	})},
	{fault.New("url-name-wins", "The name in the URL overrides the name in the request body.",
		spec.APINameMatchesUrl), nameOfURL.Wrapped(func(right urlMatchRule) urlMatchRule {
		return func(rq *request, obj object) error {
			if obj.GetName() != "" {
				obj.SetName(rq.name)
			}
			return right(rq, obj)
		}
	})},
	{fault.New("url-namespace-wins", "The namespace in the URL overrides the namespace in the request body.",
		spec.APINameMatchesUrl), namespaceOfURL.Replaced(func(rq *request, obj object) error {
		obj.SetNamespace(rq.namespace)
		return nil
	})},
}

// annotateUnknownFields records the unknown fields of a request body in an annotation on the decoded object.
func annotateUnknownFields(obj object, data []byte) {
	strict := codecs().strict[mediaJSON]
	gvk := obj.GetObjectKind().GroupVersionKind()
	if _, _, err := strict.Decode(data, &gvk, nil); err != nil {
		annotations := obj.GetAnnotations()
		if annotations == nil {
			annotations = map[string]string{}
		}
		annotations["unknown-fields"] = err.Error()
		obj.SetAnnotations(annotations)
	}
}

// queryParameterFaults affect the dryRun and fieldValidation query parameters.
var queryParameterFaults = []requestFaultEdit{
	{fault.New("dry-run-any-value", "Any dryRun value is treated as All.", spec.APIDryRunValue), func(b *requestBook) { dryRunValue.In(b).Off() }},
	{fault.New("field-validation-any-value", "An unknown fieldValidation value is ignored.", spec.APIFieldValidationValue), func(b *requestBook) {
		validationDefault.In(b).Wrap(func(right func(string) string) func(string) string {
			known := validationValue.In(b).Do
			return func(validation string) string {
				if len(known(validation)) > 0 {
					validation = ""
				}
				return right(validation)
			}
		})
		validationValue.In(b).Off()
	}},
	{fault.New("strict-warns", "fieldValidation Strict is treated as Warn.", spec.APIFieldValidationStrict), func(b *requestBook) {
		unknownRefused.In(b).Off()
		unknownWarnedOf.In(b).Replace(func(validation string) bool { return validation != metav1.FieldValidationIgnore })
	}},
	{fault.New("warn-ignores", "fieldValidation Warn is treated as Ignore.",
		spec.APIFieldValidationWarn, spec.APIWarningForm), func(b *requestBook) { unknownWarnedOf.In(b).Off() }},
	{fault.New("ignore-warns", "fieldValidation Ignore is treated as Warn.",
		spec.APIFieldValidationIgnore), unknownWarnedOf.Replaced(func(validation string) bool { return validation != metav1.FieldValidationStrict })},
}
