package transport

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
)

// Labeling is a transport that adds the labels that a cluster requires (candidate.Metadata) to the objects that checks write, and
// removes them from the objects that checks read. Checks therefore need not know about these labels.
type Labeling struct {
	Next   http.RoundTripper
	Labels map[string]string
}

var namespacedPathPattern = regexp.MustCompile(`/namespaces/[^/]+/[^/]`)

// RoundTrip implements http.RoundTripper.
func (l Labeling) RoundTrip(request *http.Request) (*http.Response, error) {
	if AnswersOfBackend(request.URL.Path) {
		return l.Next.RoundTrip(request)
	}
	contentType := request.Header.Get("Content-Type")
	wholeObject := request.Method == http.MethodPost || request.Method == http.MethodPut || contentType == string(types.ApplyPatchType)
	if wholeObject && request.Body != nil && namespacedPathPattern.MatchString(request.URL.Path) {
		body, err := io.ReadAll(request.Body)
		if err = errors.Join(err, request.Body.Close()); err != nil {
			return nil, err
		}
		switch {
		case contentType == runtime.ContentTypeProtobuf:
			body = editProtobufLabels(body, func(labels map[string]string) {
				for key, value := range l.Labels {
					if _, own := labels[key]; !own {
						labels[key] = value
					}
				}
			})
		case json.Valid(body):
			body = l.addToJSON(body)
		case strings.HasSuffix(contentType, "yaml"):
			body = l.addToYAML(body)
		}
		request = withBody(request, body)
	}
	response, err := l.Next.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	switch contentType := response.Header.Get("Content-Type"); {
	case strings.HasPrefix(contentType, runtime.ContentTypeJSON):
		response.Body, response.ContentLength = &lineEditingReader{Closer: response.Body, lines: bufio.NewReader(response.Body), edit: l.removeLabels}, -1
	case contentType == runtime.ContentTypeProtobuf:
		body, err := io.ReadAll(response.Body)
		if err = errors.Join(err, response.Body.Close()); err != nil {
			return nil, err
		}
		body = editProtobufLabels(body, func(labels map[string]string) { maps.DeleteFunc(labels, l.isAddedLabel) })
		response.Body, response.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	}
	return response, nil
}

// isAddedLabel reports whether the transport adds this key and value. If the key has another value, the check set the label itself.
func (l Labeling) isAddedLabel(key, value string) bool {
	required, ok := l.Labels[key]
	return ok && required == value
}

// editProtobufLabels edits the labels of an object or of the items of a list. It returns anything else as it is.
func editProtobufLabels(data []byte, edit func(labels map[string]string)) []byte {
	codec := protobuf.NewSerializer(apiclient.Scheme(), apiclient.Scheme())
	decoded, _, err := codec.Decode(data, nil, nil)
	if err != nil {
		return data
	}
	editObject := func(o runtime.Object) error {
		object, err := meta.Accessor(o)
		if err == nil {
			labels := map[string]string{}
			maps.Copy(labels, object.GetLabels())
			edit(labels)
			object.SetLabels(labels)
		}
		return err
	}
	if meta.IsListType(decoded) {
		err = meta.EachListItem(decoded, editObject)
	} else {
		err = editObject(decoded)
	}
	var edited bytes.Buffer
	if err != nil || codec.Encode(decoded, &edited) != nil {
		return data
	}
	return edited.Bytes()
}

// addToJSON adds the labels to a JSON object and leaves all other bytes alone, because checks send duplicate and unknown fields on purpose.
func (l Labeling) addToJSON(object []byte) []byte {
	return editMember(object, "metadata", func(metadata []byte) []byte {
		return editMember(metadata, "labels", func(labels []byte) []byte {
			for _, key := range slices.Sorted(maps.Keys(l.Labels)) {
				labels = editMember(labels, key, func(value []byte) []byte {
					if value == nil {
						value, _ = json.Marshal(l.Labels[key]) // a string always has an encoding
					}
					return value
				})
			}
			return labels
		})
	})
}

// editMember replaces the value of a member of a JSON object by the callback's result. The callback gets nil for a member that is
// missing, which is then added. A missing or null object counts as empty, and any other value is returned as it is.
func editMember(object []byte, name string, edit func(value []byte) []byte) []byte {
	if object == nil || string(object) == "null" {
		object = []byte("{}")
	}
	d := json.NewDecoder(bytes.NewReader(object))
	if first, _ := d.Token(); first != json.Delim('{') {
		return object
	}
	separator := ""
	for d.More() {
		key, _ := d.Token()
		var value json.RawMessage
		if d.Decode(&value) != nil {
			return object
		}
		if end := int(d.InputOffset()); key == name {
			return slices.Concat(object[:end-len(value)], edit(value), object[end:])
		}
		separator = ","
	}
	end := bytes.LastIndexByte(object, '}')
	return slices.Concat(object[:end], []byte(separator+`"`+name+`":`), edit(nil), object[end:])
}

func (l Labeling) addToYAML(object []byte) []byte {
	var document yaml.Node
	if yaml.Unmarshal(object, &document) != nil || len(document.Content) == 0 {
		return object
	}
	member := func(mapping *yaml.Node, name string, missing *yaml.Node) *yaml.Node {
		if mapping.Kind != yaml.MappingNode {
			return missing
		}
		for pair := range slices.Chunk(mapping.Content, 2) {
			if pair[0].Value == name {
				return pair[1]
			}
		}
		mapping.Content = append(mapping.Content, &yaml.Node{Kind: yaml.ScalarNode, Style: yaml.DoubleQuotedStyle, Value: name}, missing)
		return missing
	}
	labels := member(member(document.Content[0], "metadata", &yaml.Node{Kind: yaml.MappingNode}), "labels", &yaml.Node{Kind: yaml.MappingNode})
	for _, key := range slices.Sorted(maps.Keys(l.Labels)) {
		member(labels, key, &yaml.Node{Kind: yaml.ScalarNode, Style: yaml.DoubleQuotedStyle, Value: l.Labels[key]})
	}
	if labeled, err := yaml.Marshal(&document); err == nil {
		return labeled
	}
	return object
}

// labelsMemberPattern matches labels in compact JSON, with the commas around them. Labels contain no braces.
var labelsMemberPattern = regexp.MustCompile(`(,?)"labels":(\{[^{}]*\})(,?)`)

// removeLabels removes the labels that the transport added from the JSON of an object, a list or a watch event.
func (l Labeling) removeLabels(text []byte) []byte {
	return labelsMemberPattern.ReplaceAllFunc(text, func(match []byte) []byte {
		parts := labelsMemberPattern.FindSubmatch(match)
		before, after := parts[1], parts[3]
		var labels map[string]string
		if json.Unmarshal(parts[2], &labels) != nil {
			return match
		}
		had := len(labels)
		maps.DeleteFunc(labels, l.isAddedLabel)
		switch {
		case len(labels) == had:
			return match
		case len(labels) > 0:
			rest, _ := json.Marshal(labels) // strings always have an encoding
			return slices.Concat(before, []byte(`"labels":`), rest, after)
		case len(before) > 0:
			return after
		}
		return nil
	})
}

// lineEditingReader edits a body line by line, so that the events of a watch are not held back.
type lineEditingReader struct {
	io.Closer
	lines   *bufio.Reader
	edit    func([]byte) []byte
	pending []byte
	err     error
}

func (e *lineEditingReader) Read(p []byte) (int, error) {
	for len(e.pending) == 0 {
		if e.err != nil {
			return 0, e.err
		}
		e.pending, e.err = e.lines.ReadBytes('\n')
		e.pending = e.edit(e.pending)
	}
	n := copy(p, e.pending)
	e.pending = e.pending[n:]
	return n, nil
}
