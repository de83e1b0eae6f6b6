package differential

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	utilnet "k8s.io/apimachinery/pkg/util/net"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
)

// Server is an API server that cases are replayed against.
type Server struct {
	// Client sends the requests, and adds any credentials.
	Client *http.Client
	// URL is the base of the API.
	URL string
	// Reference is true if the server is the reference implementation. Any other server is expected to respond like kube-apiserver.
	Reference bool
}

// Difference is a part of a response that does not match the case.
type Difference struct {
	// Step is the number of the request, starting at 1. Request is its method and path.
	Step    int
	Request string
	// What names the part that differs, such as "code". Want and Got are its expected and actual values, as JSON.
	What, Want, Got string
}

func (d Difference) String() string {
	return fmt.Sprintf("request %d (%s): %s is %s, want %s", d.Step, d.Request, d.What, d.Got, d.Want)
}

// Replay sends the requests of a case in a temporary namespace, and returns the differences. An error means that the replay itself failed.
func Replay(ctx context.Context, server Server, c Case) (differences []Difference, err error) {
	made, err := server.send(ctx, "POST /api/v1/namespaces", "", "", []byte(`{"metadata":{"generateName":"differential-"}}`))
	if err != nil {
		return nil, err
	}
	namespace, _ := valueAt(made.object, "metadata.name").(string)
	if made.code != http.StatusCreated || namespace == "" {
		return nil, fmt.Errorf("create a namespace: %d %s", made.code, made.text)
	}
	defer func() {
		// Delete the namespace even if the caller was interrupted.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 30*time.Second)
		defer cancel()
		if _, gone := server.send(ctx, "DELETE /api/v1/namespaces/"+namespace, "", "", nil); err == nil {
			err = gone
		}
	}()
	placeholders := strings.NewReplacer("{namespace}", namespace)
	for i := range c.Steps {
		step := &c.Steps[i]
		body, err := step.body()
		if err != nil {
			return nil, fmt.Errorf("request %d: %w", i+1, err)
		}
		got, err := server.send(ctx, placeholders.Replace(step.Request), step.Type, step.Accept, []byte(placeholders.Replace(string(body))))
		if err != nil {
			return nil, fmt.Errorf("request %d: %w", i+1, err)
		}
		want := &step.Kubernetes
		if server.Reference && step.Reference != nil {
			want = step.Reference
		}
		for _, d := range want.compare(got, placeholders) {
			d.Step, d.Request = i+1, step.Request
			differences = append(differences, d)
		}
	}
	return differences, nil
}

type apiResponse struct {
	code     int
	warnings []string
	object   any // nil if the body is not JSON
	text     string
}

// send sends one request, given as a method and a path.
func (s Server) send(ctx context.Context, request, mediaType, accept string, body []byte) (apiResponse, error) {
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(ctx, method, strings.TrimSuffix(s.URL, "/")+path, bytes.NewReader(body))
	if err != nil {
		return apiResponse{}, err
	}
	if len(body) > 0 {
		mediaType = cmp.Or(mediaType, "application/json")
		r.Header.Set("Content-Type", mediaType)
	}
	if accept != "" {
		r.Header.Set("Accept", accept)
	}
	response, err := s.Client.Do(r)
	if err != nil {
		return apiResponse{}, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return apiResponse{}, err
	}
	a := apiResponse{code: response.StatusCode, text: string(text)}
	headers, errs := utilnet.ParseWarningHeaders(response.Header["Warning"])
	if len(errs) > 0 {
		return apiResponse{}, errs[0]
	}
	for _, h := range headers {
		a.warnings = append(a.warnings, h.Text)
	}
	if strings.HasPrefix(response.Header.Get("Content-Type"), runtime.ContentTypeProtobuf) {
		if text, err = protobufToJSON(text); err != nil {
			return apiResponse{}, err
		}
	}
	if strings.Contains(path, "watch=true") && a.code == http.StatusOK {
		a.object, err = decodeWatchEvents(text)
		return a, err
	}
	_ = json.Unmarshal(text, &a.object) // not every response is JSON
	return a, nil
}

// decodeWatchEvents decodes the body of a finished watch into the object {"events": [...]}.
func decodeWatchEvents(text []byte) (any, error) {
	events := []any{}
	for stream := json.NewDecoder(bytes.NewReader(text)); ; {
		var event any
		switch err := stream.Decode(&event); {
		case errors.Is(err, io.EOF):
			return map[string]any{"events": events}, nil
		case err != nil:
			return nil, fmt.Errorf("the watch ended in the middle of an event: %w", err)
		}
		events = append(events, event)
	}
}

func protobufToJSON(text []byte) ([]byte, error) {
	object, kind, err := protobuf.NewSerializer(apiclient.Scheme(), apiclient.Scheme()).Decode(text, nil, nil)
	if err != nil {
		return nil, fmt.Errorf("the response is not a protobuf object: %w", err)
	}
	object.GetObjectKind().SetGroupVersionKind(*kind)
	return json.Marshal(object)
}

// compare returns the differences between the expected and the actual response.
func (want *Answer) compare(got apiResponse, placeholders *strings.Replacer) (differences []Difference) {
	differs := func(what string, want, got any) {
		differences = append(differences, Difference{What: what, Want: toJSON(want), Got: toJSON(got)})
	}
	if got.code != want.Code {
		differs("code", want.Code, got.code)
	}
	if got.code >= http.StatusBadRequest {
		reason, _ := valueAt(got.object, "reason").(string)
		if reason != want.Reason {
			differs("reason", want.Reason, reason)
		}
		if causes := causesOf(got.object); !slices.Equal(causes, sortedCopy(want.Causes, nil)) {
			differs("causes", sortedCopy(want.Causes, nil), causes)
		}
	}
	if warnings := sortedCopy(got.warnings, nil); !slices.Equal(warnings, sortedCopy(want.Warnings, placeholders)) {
		differs("warnings", sortedCopy(want.Warnings, placeholders), warnings)
	}
	for _, path := range slices.Sorted(maps.Keys(want.Object)) {
		wanted, is := want.Object[path], valueAt(got.object, path)
		switch {
		case wanted == "*":
			if is == nil {
				differs(path, wanted, is)
			}
		case !sameValue(wanted, is, placeholders):
			differs(path, wanted, is)
		}
	}
	if want.Or != nil && len(differences) > 0 && len(want.Or.compare(got, placeholders)) == 0 {
		return nil
	}
	return differences
}

// sameValue reports whether an expected value from YAML equals an actual value from JSON.
func sameValue(wanted, is any, placeholders *strings.Replacer) bool {
	data, err := json.Marshal(wanted)
	if err != nil {
		return false
	}
	var decoded any
	if err := json.Unmarshal([]byte(placeholders.Replace(string(data))), &decoded); err != nil {
		return false
	}
	return reflect.DeepEqual(decoded, is)
}

// valueAt returns the value at a path such as items.0.metadata.name, or nil.
func valueAt(value any, path string) any {
	for part := range strings.SplitSeq(path, ".") {
		switch v := value.(type) {
		case map[string]any:
			value = v[part]
		case []any:
			i, err := strconv.Atoi(part)
			if err != nil || i < 0 || i >= len(v) {
				return nil
			}
			value = v[i]
		default:
			return nil
		}
	}
	return value
}

// causesOf returns the sorted field paths in the causes of a Status.
func causesOf(object any) []string {
	var fields []string
	causes, _ := valueAt(object, "details.causes").([]any)
	for _, cause := range causes {
		if field, ok := valueAt(cause, "field").(string); ok {
			fields = append(fields, field)
		}
	}
	return sortedCopy(fields, nil)
}

// sortedCopy returns a sorted copy of texts. If the replacer is not nil, it is applied to each text first.
func sortedCopy(texts []string, placeholders *strings.Replacer) []string {
	sorted := make([]string, len(texts))
	for i, text := range texts {
		if placeholders != nil {
			text = placeholders.Replace(text)
		}
		sorted[i] = text
	}
	slices.Sort(sorted)
	return sorted
}

func toJSON(value any) string {
	data, err := json.Marshal(value)
	if err != nil {
		return fmt.Sprint(value)
	}
	return string(data)
}

// ReplayAll replays the cases on a server and prints the unexpected responses. It reports whether there were none.
func ReplayAll(ctx context.Context, out io.Writer, server Server, cases []Case) (bool, error) {
	bad := 0
	for _, c := range cases {
		differences, err := Replay(ctx, server, c)
		if err != nil {
			return false, fmt.Errorf("%s %s: %w", c.Class, c.Name, err)
		}
		if len(differences) > 0 {
			bad++
			fmt.Fprintf(out, "%s %s\n", c.Class, c.Name)
		}
		for _, d := range differences {
			fmt.Fprintf(out, "  %s\n", d)
		}
	}
	fmt.Fprintf(out, "%d of %d cases got the expected responses\n", len(cases)-bad, len(cases))
	return bad == 0, nil
}
