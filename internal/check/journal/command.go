package journal

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// CommandWithServer returns the command, with a note on which API server got the request if there are several.
func (e *Entry) CommandWithServer() string {
	if e.Server == "" {
		return e.Command()
	}
	return e.Command() + " # through the " + e.Server
}

// Command formats the request for kubectl, or for curl if kubectl cannot express it. A DNS query is formatted for dig.
func (e *Entry) Command() string {
	if q := e.Question; q.Name != "" {
		if q.From.Name != "" {
			return fmt.Sprintf("dig +search %s %s # in a pod like %s", q.Type, q.Name, q.From)
		}
		return fmt.Sprintf("dig +search %s %s # in a pod", q.Type, q.Name)
	}
	if name := metadataNamePattern.FindSubmatch(e.Body); name != nil && e.createsNamespace() {
		return "kubectl create namespace " + string(name[1])
	}
	if command := e.idiomaticCommand(); command != "" {
		return command
	}
	raw := fmt.Sprintf("--raw %s", shellQuote([]byte(e.Target)))
	switch {
	case e.Method == http.MethodGet && len(e.Body) == 0:
		return "kubectl get " + raw
	case e.Method == http.MethodDelete && len(e.Body) == 0:
		return "kubectl delete " + raw
	case e.Method == http.MethodPost && isJSON(e.ContentType):
		return "kubectl create " + raw + " -f - <<<" + shellQuote(e.Body)
	case e.Method == http.MethodPut && isJSON(e.ContentType):
		return "kubectl replace " + raw + " -f - <<<" + shellQuote(e.Body)
	}
	command := fmt.Sprintf("curl -X %s %s", e.Method, shellQuote([]byte(kubectlProxyURL+e.Target)))
	if len(e.Body) > 0 {
		command += fmt.Sprintf(" -H 'Content-Type: %s' --data-binary %s", e.ContentType, shellQuote(e.Body))
	}
	return command + " # requires a running kubectl proxy"
}

var metadataNamePattern = regexp.MustCompile(`"metadata":\{"name":"([a-z0-9-]+)"`)

func (e *Entry) createsNamespace() bool {
	return e.Method == http.MethodPost && e.Target == "/api/v1/namespaces"
}

const kubectlProxyURL = "http://localhost:8001"

func isJSON(contentType string) bool {
	kind, _, _ := strings.Cut(contentType, ";")
	return kind == "" || kind == "application/json"
}

// idiomaticCommand formats a request for Services or EndpointSlices without --raw. It returns "" if no such command is equivalent.
func (e *Entry) idiomaticCommand() string {
	path, query, _ := strings.Cut(e.Target, "?")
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
	case e.Method == http.MethodPost && name == "" && isJSON(e.ContentType):
		return "kubectl create" + flags + " -f - <<<" + shellQuote(e.Body)
	case e.Method == http.MethodPut && isJSON(e.ContentType):
		return "kubectl replace" + flags + " -f - <<<" + shellQuote(e.Body)
	case e.Method == http.MethodGet && name == "" && flags == " -n "+parts[3]:
		return "kubectl get " + resource + "s" + flags + " -o yaml"
	case e.Method == http.MethodGet && name != "":
		return "kubectl get " + resource + flags + name + " -o yaml"
	case e.Method == http.MethodDelete && name != "" && len(e.Body) == 0:
		return "kubectl delete " + resource + flags + name
	case e.Method == http.MethodPatch && strings.HasPrefix(e.ContentType, "application/apply-patch"):
		return "kubectl apply --server-side" + flags + " -f - <<<" + shellQuote(e.Body)
	case e.Method == http.MethodPatch && patches[e.ContentType] != "":
		return "kubectl patch " + resource + flags + name + " --type=" + patches[e.ContentType] + " -p " + shellQuote(e.Body)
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
