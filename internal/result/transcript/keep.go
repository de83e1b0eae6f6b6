package transcript

import (
	"encoding/json"
	"mime"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// maxBodySize is the size above which a response body is abridged.
const maxBodySize = 64 << 10

// serviceSchemaPattern matches the OpenAPI schemas of a Service and its parts.
var serviceSchemaPattern = regexp.MustCompile(`^io\.k8s\.api\.core\.v1\.(Service(Spec|Status|Port)?|LoadBalancer\w+|PortStatus|SessionAffinityConfig|ClientIPConfig)$`)

// Keep reduces a response to what a transcript stores. It keeps the full body only if keepFullBody is set, and never for a cluster-wide
// list, which may contain other users' objects. From OpenAPI and discovery documents, it keeps only the parts about Services.
func Keep(r *Request, code int, header http.Header, body []byte, keepFullBody bool) *Response {
	kept := &Response{Code: code, Warnings: header.Values("Warning")}
	if media, _, _ := mime.ParseMediaType(header.Get("Content-Type")); media != "application/json" {
		kept.MediaType = media
	}
	var object map[string]any
	if json.Unmarshal(body, &object) != nil {
		kept.Abridged = true
		return kept
	}
	if _, list := object["items"]; list && !strings.Contains(r.Path(), "/namespaces/") {
		keepFullBody = false
	}
	if schemas, ok := nestedField(object, "components", "schemas").(map[string]any); ok {
		for name, schema := range schemas {
			if !serviceSchemaPattern.MatchString(name) {
				delete(schemas, name)
			}
			dropDescriptions(schema)
		}
		object = map[string]any{"components": map[string]any{"schemas": schemas}}
	}
	if resources, ok := object["resources"].([]any); ok { // a discovery document
		object["resources"] = slices.DeleteFunc(resources, func(resource any) bool {
			fields, _ := resource.(map[string]any)
			name, _ := fields["name"].(string)
			return name != "services" && !strings.HasPrefix(name, "services/")
		})
	}
	kept.Body = encodeJSON(object)
	if !keepFullBody || len(kept.Body) > maxBodySize {
		kept.Body, kept.Abridged = serverChosenFields(body), true
	}
	return kept
}

func nestedField(object map[string]any, outer, inner string) any {
	m, _ := object[outer].(map[string]any)
	return m[inner]
}

func dropDescriptions(schema any) {
	if m, ok := schema.(map[string]any); ok {
		delete(m, "description")
		for _, v := range m {
			dropDescriptions(v)
		}
	}
}

// serverChosenFields reduces an object to the fields whose values the server may have chosen.
func serverChosenFields(body []byte) string {
	var object struct {
		Metadata struct {
			Name            string `json:"name,omitempty"`
			UID             string `json:"uid,omitempty"`
			ResourceVersion string `json:"resourceVersion,omitempty"`
			Created         string `json:"creationTimestamp,omitempty"`
			Continue        string `json:"continue,omitempty"`
		} `json:"metadata,omitzero"`
		Spec struct {
			ClusterIP   string   `json:"clusterIP,omitempty"`
			ClusterIPs  []string `json:"clusterIPs,omitempty"`
			HealthCheck int      `json:"healthCheckNodePort,omitempty"`
			Affinity    any      `json:"sessionAffinityConfig,omitempty"`
			Ports       []struct {
				NodePort int `json:"nodePort,omitempty"`
			} `json:"ports,omitempty"`
		} `json:"spec,omitzero"`
	}
	if json.Unmarshal(body, &object) != nil {
		return ""
	}
	return encodeJSON(object)
}

func encodeJSON(v any) string {
	data, _ := json.Marshal(v) // v was decoded from JSON, so it can be encoded
	return string(data)
}

// Text returns the status code, the warnings or the media type of the response. subject selects which: Status, Warnings or MediaType.
func (r *Response) Text(subject string) string {
	switch {
	case subject == Status:
		return strconv.Itoa(r.Code)
	case subject == Warnings:
		return strings.Join(r.Warnings, "; ")
	case r.MediaType == "":
		return "application/json"
	}
	return r.MediaType
}
