package history

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// Command formats the query for dig.
func (q Query) Command() string {
	if q.From.Name != "" {
		return fmt.Sprintf("dig +search %s %s # in a pod like %s", q.Type, q.Name, q.From)
	}
	return fmt.Sprintf("dig +search %s %s # in a pod", q.Type, q.Name)
}

// Command formats the request for kubectl, or for curl if kubectl cannot express it. A comment names the API server if there are several.
func (r *Request) Command() string {
	r.Decode()
	if r.Server == "" {
		return r.command()
	}
	return r.command() + " # through the " + r.Server
}

func (r *Request) command() string {
	if name := metadataNamePattern.FindSubmatch(r.Body); name != nil && r.CreatesNamespace() {
		return "kubectl create namespace " + string(name[1])
	}
	if command := r.idiomaticCommand(); command != "" {
		return command
	}
	raw := fmt.Sprintf("--raw %s", shellQuote([]byte(r.Target)))
	switch {
	case r.Method == http.MethodGet && len(r.Body) == 0:
		return "kubectl get " + raw
	case r.Method == http.MethodDelete && len(r.Body) == 0:
		return "kubectl delete " + raw
	case r.Method == http.MethodPost && isJSON(r.ContentType):
		return "kubectl create " + raw + " -f - <<<" + shellQuote(r.Body)
	case r.Method == http.MethodPut && isJSON(r.ContentType):
		return "kubectl replace " + raw + " -f - <<<" + shellQuote(r.Body)
	}
	command := fmt.Sprintf("curl -X %s %s", r.Method, shellQuote([]byte(kubectlProxyURL+r.Target)))
	if len(r.Body) > 0 {
		command += fmt.Sprintf(" -H 'Content-Type: %s' --data-binary %s", r.ContentType, shellQuote(r.Body))
	}
	return command + " # requires a running kubectl proxy"
}

var metadataNamePattern = regexp.MustCompile(`"metadata":\{"name":"([a-z0-9-]+)"`)

const kubectlProxyURL = "http://localhost:8001"

func isJSON(contentType string) bool {
	kind, _, _ := strings.Cut(contentType, ";")
	return kind == "" || kind == "application/json"
}

// idiomaticCommand formats a request for Services or EndpointSlices without --raw. It returns "" if no such command is equivalent.
func (r *Request) idiomaticCommand() string {
	path, query, _ := strings.Cut(r.Target, "?")
	parts, resource := strings.Split(strings.Trim(path, "/"), "/"), "service"
	if rest, of := strings.CutPrefix(path, "/apis/discovery.k8s.io/v1/"); of {
		parts, resource = append([]string{"api", "v1"}, strings.Split(strings.Trim(rest, "/"), "/")...), "endpointslice"
	}
	if len(parts) < 5 || len(parts) > 7 || parts[0] != "api" || parts[2] != "namespaces" || parts[4] != resource+"s" {
		return ""
	}
	values, err := url.ParseQuery(query)
	if err != nil {
		return ""
	}
	flags := " -n " + parts[3]
	for _, key := range slices.Sorted(maps.Keys(values)) {
		switch value := values.Get(key); {
		case key == "dryRun" && value == "All":
			flags += " --dry-run=server"
		case key == "fieldManager":
			flags += " --field-manager=" + value
		case key == "fieldValidation":
			flags += " --validate=" + strings.ToLower(value)
		case key == "force" && value == "true":
			flags += " --force-conflicts"
		default:
			return ""
		}
	}
	name := ""
	if len(parts) > 5 {
		name = " " + parts[5]
	}
	if len(parts) > 6 {
		if parts[6] != "status" {
			return ""
		}
		flags += " --subresource=status"
	}
	patches := map[string]string{"application/json-patch+json": "json", "application/merge-patch+json": "merge", "application/strategic-merge-patch+json": "strategic"}
	switch {
	case r.Method == http.MethodPost && name == "" && isJSON(r.ContentType):
		return "kubectl create" + flags + " -f - <<<" + shellQuote(r.Body)
	case r.Method == http.MethodPut && isJSON(r.ContentType):
		return "kubectl replace" + flags + " -f - <<<" + shellQuote(r.Body)
	case r.Method == http.MethodGet && name == "" && flags == " -n "+parts[3]:
		return "kubectl get " + resource + "s" + flags + " -o yaml"
	case r.Method == http.MethodGet && name != "":
		return "kubectl get " + resource + flags + name + " -o yaml"
	case r.Method == http.MethodDelete && name != "" && len(r.Body) == 0:
		return "kubectl delete " + resource + flags + name
	case r.Method == http.MethodPatch && strings.HasPrefix(r.ContentType, "application/apply-patch"):
		return "kubectl apply --server-side" + flags + " -f - <<<" + shellQuote(r.Body)
	case r.Method == http.MethodPatch && patches[r.ContentType] != "":
		return "kubectl patch " + resource + flags + name + " --type=" + patches[r.ContentType] + " -p " + shellQuote(r.Body)
	}
	return ""
}

// maxShownBodyBytes limits the request body in a printed command. More would not help a reader, and Linux limits an argument to 128 KiB.
const maxShownBodyBytes = 16 << 10

func shellQuote(body []byte) string {
	cut := ""
	if n := len(body); n > maxShownBodyBytes {
		body, cut = body[:maxShownBodyBytes], fmt.Sprintf(" # truncated: %d bytes in total", n)
	}
	return "'" + strings.ReplaceAll(string(body), "'", `'\''`) + "'" + cut
}
