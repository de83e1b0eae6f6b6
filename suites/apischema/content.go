package apischema

import (
	"bytes"
	"context"
	"fmt"
	"mime"
	"net/http"
	"strings"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/transport"
)

type rawResponse struct {
	statusCode         int
	mediaType          string // the Content-Type without parameters
	body               []byte
	requestDescription string
}

func (a rawResponse) failureSubject(part string) *check.Subject {
	return check.As("%s of the response", part).After("%s", a.requestDescription)
}

func (a rawResponse) statusAndSubject() (int, *check.Subject) {
	return a.statusCode, a.failureSubject("the status code")
}

func (a rawResponse) contentTypeAndSubject() (string, *check.Subject) {
	return a.mediaType, a.failureSubject("the Content-Type")
}

// requestWithHeaders sends a request with the given Content-Type and Accept headers. If there is no response, the check is inconclusive.
func requestWithHeaders(ctx context.Context, cp *check.ControlPlane, method, path, contentType, accept string, body []byte) rawResponse {
	ginkgo.GinkgoHelper()
	client := cp.Client().CoreV1().RESTClient().(*rest.RESTClient)
	request, err := http.NewRequestWithContext(ctx, method, client.Verb(method).AbsPath(path).URL().String(), bytes.NewReader(body))
	check.Must(err)
	if contentType != "" {
		request.Header.Set("Content-Type", contentType)
	}
	request.Header.Set("Accept", accept)
	response, err := client.Client.Do(request)
	check.Must(err)
	defer response.Body.Close()
	var b bytes.Buffer
	_, err = b.ReadFrom(response.Body)
	check.Must(err)
	if transport.NoResponse(response.StatusCode, b.String()) {
		check.Abort("%s %s: %d: %s", method, path, response.StatusCode, b.String())
	}
	media, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	return rawResponse{statusCode: response.StatusCode, mediaType: media, body: b.Bytes(), requestDescription: fmt.Sprintf("%s %s with Content-Type %q and Accept %q", method, path, contentType, accept)}
}

// protobufSerializer reads and writes protobuf in the Kubernetes envelope format.
func protobufSerializer() runtime.Serializer {
	return protobuf.NewSerializer(apiclient.Scheme(), apiclient.Scheme())
}

var _ = ginkgo.Describe("the content type", func() {
	check.It(spec.APIContentJSON, "accepts and returns a Service as JSON",
		func(ctx context.Context, cp *check.ControlPlane) {
			body := bodyWithTypeMeta(`"apiVersion":"v1","kind":"Service",`, "encoded")
			for _, accept := range []string{"application/json", "*/*", "text/html, application/json;q=0.9"} {
				a := requestWithHeaders(ctx, cp, http.MethodPost, servicesPath(cp), "application/json", accept, body)
				Expect(a.statusAndSubject()).To(Equal(http.StatusCreated), "Accept: %s: %s", accept, a.body)
				Expect(a.contentTypeAndSubject()).To(Equal("application/json"), "Accept: %s", accept)
				Expect(a.body, a.failureSubject("the body")).To(ContainSubstring(`"encoded"`))
				Expect(cp.Delete(ctx, "encoded")).To(check.BeAccepted())
			}
		})

	check.It(spec.APIContentYaml, "accepts and returns a Service as YAML",
		func(ctx context.Context, cp *check.ControlPlane) {
			body := "# a comment\napiVersion: v1\nkind: Service\nmetadata: {name: encoded, labels: {quoted: 'yes'}}\nspec:\n  ports:\n  - port: 80\n"
			a := requestWithHeaders(ctx, cp, http.MethodPost, servicesPath(cp), "application/yaml", "application/yaml", []byte(body))
			Expect(a.statusAndSubject()).To(Equal(http.StatusCreated), "%s", a.body)
			Expect(a.contentTypeAndSubject()).To(Equal("application/yaml"))
			var svc corev1.Service
			Expect(yaml.UnmarshalStrict(a.body, &svc)).To(Succeed(), "%s", a.body)
			Expect(strings.TrimSpace(string(a.body)), a.failureSubject("the body").Expected("block-style YAML, not JSON")).NotTo(HavePrefix("{"), "the response must be block-style YAML, not JSON")
			Expect(cp.Get(ctx, "encoded").Service, check.As("the Service that was sent as YAML")).To(And(HaveField("Labels", Equal(map[string]string{"quoted": "yes"})), HaveField("Spec", svc.Spec)))
		})

	check.It(spec.APIContentProtobuf, "accepts and returns a Service as protobuf without losing fields",
		func(ctx context.Context, cp *check.ControlPlane) {
			sent := check.Service("encoded", check.WithPorts(
				check.Port("dns", corev1.ProtocolUDP, 53, 5353), check.Port("dns-tcp", corev1.ProtocolTCP, 53, 5354)), check.With(func(s *corev1.Service) {
				s.APIVersion, s.Kind = "v1", "Service"
				s.Annotations = map[string]string{"note": "ünïcode"}
				if cp.Claims(spec.FeatureSessionAffinity) {
					timeout := int32(99)
					s.Spec.SessionAffinity = corev1.ServiceAffinityClientIP
					s.Spec.SessionAffinityConfig = &corev1.SessionAffinityConfig{ClientIP: &corev1.ClientIPConfig{TimeoutSeconds: &timeout}}
				}
			}))
			const media = runtime.ContentTypeProtobuf
			body, err := runtime.Encode(protobufSerializer(), sent)
			check.Must(err)
			a := requestWithHeaders(ctx, cp, http.MethodPost, servicesPath(cp), media, media, body)
			Expect(a.statusAndSubject()).To(Equal(http.StatusCreated), "%q", a.body)
			Expect(a.contentTypeAndSubject()).To(Equal(media))
			decoded, err := runtime.Decode(protobufSerializer(), a.body)
			Expect(err).NotTo(HaveOccurred())
			Expect(decoded, a.failureSubject("the object").Expected("a Service").Observed("%T", decoded)).To(BeAssignableToTypeOf(sent))
			stored := cp.Get(ctx, "encoded").Service // read the Service back as JSON, to compare it with the protobuf response
			Expect(stored, check.As("the Service that was sent as protobuf")).NotTo(BeNil())
			Expect(decoded.(*corev1.Service).Spec, a.failureSubject("spec")).To(Equal(stored.Spec))
			Expect(check.Field(stored, "spec.ports")).To(Equal(sent.Spec.Ports))
			Expect(check.Field(stored, "spec.sessionAffinityConfig")).To(Equal(sent.Spec.SessionAffinityConfig))
			Expect(check.Field(stored, "metadata.annotations")).To(Equal(sent.Annotations))
		})

	check.It(spec.APIContentProtobuf, "returns Service lists and error statuses as protobuf",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("encoded"))
			const media = runtime.ContentTypeProtobuf
			a := requestWithHeaders(ctx, cp, http.MethodGet, servicesPath(cp), "", media, nil)
			Expect(a.statusAndSubject()).To(Equal(http.StatusOK))
			list, err := runtime.Decode(protobufSerializer(), a.body)
			Expect(err).NotTo(HaveOccurred())
			Expect(list).To(HaveField("Items", HaveExactElements(HaveField("Name", "encoded"))))
			a = requestWithHeaders(ctx, cp, http.MethodGet, cp.Path("missing"), "", media, nil)
			Expect(a.statusAndSubject()).To(Equal(http.StatusNotFound))
			status, err := runtime.Decode(protobufSerializer(), a.body)
			Expect(err).NotTo(HaveOccurred())
			Expect(status).To(HaveField("Reason", BeEquivalentTo("NotFound")))
		})

	check.It(spec.APIContentUnsupported, "returns 415 Unsupported Media Type for a request with an unsupported Content-Type",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("encoded"))
			for _, c := range []struct{ method, path, media string }{
				{http.MethodPost, servicesPath(cp), "text/plain"},
				{http.MethodPost, servicesPath(cp), "application/xml"},
				{http.MethodPut, cp.Path("encoded"), "text/plain"},
				{http.MethodPatch, cp.Path("encoded"), "application/json"},
				{http.MethodPatch, cp.Path("encoded"), "text/plain"},
			} {
				a := cp.Do(ctx, c.method, c.path, c.media, []byte(`{}`))
				Expect(a).To(check.BeRefusedWith(http.StatusUnsupportedMediaType, "UnsupportedMediaType"), "%s %s", c.method, c.media)
			}
			Expect(cp.Patch(ctx, "encoded", types.MergePatchType, `{}`)).To(check.BeAccepted())
		})

	check.It(spec.APIAcceptUnsupported, "returns 406 Not Acceptable for a request that accepts only unsupported media types",
		func(ctx context.Context, cp *check.ControlPlane) {
			for _, accept := range []string{"text/csv", "application/xml"} {
				Expect(requestWithHeaders(ctx, cp, http.MethodGet, servicesPath(cp), "", accept, nil).statusAndSubject()).To(Equal(http.StatusNotAcceptable), "Accept: %s", accept)
			}
		})
})
