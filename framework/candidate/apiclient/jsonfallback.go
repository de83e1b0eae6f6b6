package apiclient

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"net/http"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
)

// ProtobufToJSON converts an API object of the Scheme from protobuf to JSON. It returns any other data unchanged.
func ProtobufToJSON(data []byte) []byte {
	object, kind, err := protobuf.NewSerializer(Scheme(), Scheme()).Decode(data, nil, nil)
	if err != nil {
		return data
	}
	object.GetObjectKind().SetGroupVersionKind(*kind)
	converted, err := json.Marshal(object)
	if err != nil {
		return data
	}
	return converted
}

// withJSONFallback returns a copy of client that repeats a request in JSON if the server refuses protobuf. The typed clients use protobuf only to save CPU time.
func withJSONFallback(client *http.Client) *http.Client {
	copied := *cmp.Or(client, http.DefaultClient)
	copied.Transport = jsonFallback{cmp.Or(copied.Transport, http.DefaultTransport)}
	return &copied
}

type jsonFallback struct{ next http.RoundTripper }

func (t jsonFallback) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(request)
	if err != nil || response.StatusCode != http.StatusNotAcceptable && response.StatusCode != http.StatusUnsupportedMediaType ||
		!strings.HasPrefix(request.Header.Get("Accept"), runtime.ContentTypeProtobuf+","+runtime.ContentTypeJSON) {
		return response, err
	}
	response.Body.Close()
	var body []byte
	if request.GetBody != nil {
		if reader, err := request.GetBody(); err == nil {
			body, _ = io.ReadAll(reader) // reading from memory cannot fail
		}
	}
	again, err := http.NewRequestWithContext(request.Context(), request.Method, request.URL.String(), bytes.NewReader(ProtobufToJSON(body)))
	if err != nil {
		return nil, err
	}
	again.Header = request.Header.Clone()
	again.Header.Set("Accept", runtime.ContentTypeJSON)
	if again.Header.Get("Content-Type") == runtime.ContentTypeProtobuf {
		again.Header.Set("Content-Type", runtime.ContentTypeJSON)
	}
	return t.next.RoundTrip(again)
}
