package check

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// CommandOf formats a request to this API server as a kubectl or curl command, for checks that build their own failure message.
func (cp *ControlPlane) CommandOf(method, path, contentType string, body []byte, options ...RequestOption) string {
	return (&entry{server: cp.server, method: method, target: targetOf(path, options), contentType: contentType, body: body}).commandWithServer()
}

// commandWithServer returns the command, with a note on which API server got the request if there are several.
func (e *entry) commandWithServer() string {
	if e.server == "" {
		return e.command()
	}
	return e.command() + " # through the " + e.server
}

// command formats the request for kubectl, or for curl if kubectl cannot express it. A DNS query is formatted for dig.
func (e *entry) command() string {
	if q := e.question; q.Name != "" {
		if q.From.Name != "" {
			return fmt.Sprintf("dig +search %s %s # in a pod like %s", q.Type, q.Name, q.From)
		}
		return fmt.Sprintf("dig +search %s %s # in a pod", q.Type, q.Name)
	}
	if name := metadataNamePattern.FindSubmatch(e.body); name != nil && e.createsNamespace() {
		return "kubectl create namespace " + string(name[1])
	}
	if command := e.idiomaticCommand(); command != "" {
		return command
	}
	raw := fmt.Sprintf("--raw %s", shellQuote([]byte(e.target)))
	switch {
	case e.method == http.MethodGet && len(e.body) == 0:
		return "kubectl get " + raw
	case e.method == http.MethodDelete && len(e.body) == 0:
		return "kubectl delete " + raw
	case e.method == http.MethodPost && isJSON(e.contentType):
		return "kubectl create " + raw + " -f - <<<" + shellQuote(e.body)
	case e.method == http.MethodPut && isJSON(e.contentType):
		return "kubectl replace " + raw + " -f - <<<" + shellQuote(e.body)
	}
	command := fmt.Sprintf("curl -X %s %s", e.method, shellQuote([]byte(kubectlProxyURL+e.target)))
	if len(e.body) > 0 {
		command += fmt.Sprintf(" -H 'Content-Type: %s' --data-binary %s", e.contentType, shellQuote(e.body))
	}
	return command + " # requires a running kubectl proxy"
}

var metadataNamePattern = regexp.MustCompile(`"metadata":\{"name":"([a-z0-9-]+)"`)

func (e *entry) createsNamespace() bool {
	return e.method == http.MethodPost && e.target == "/api/v1/namespaces"
}

const kubectlProxyURL = "http://localhost:8001"

func isJSON(contentType string) bool {
	kind, _, _ := strings.Cut(contentType, ";")
	return kind == "" || kind == "application/json"
}

// idiomaticCommand formats a request for Services or EndpointSlices without --raw. It returns "" if no such command is equivalent.
func (e *entry) idiomaticCommand() string {
	path, query, _ := strings.Cut(e.target, "?")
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
	case e.method == http.MethodPost && name == "" && isJSON(e.contentType):
		return "kubectl create" + flags + " -f - <<<" + shellQuote(e.body)
	case e.method == http.MethodPut && isJSON(e.contentType):
		return "kubectl replace" + flags + " -f - <<<" + shellQuote(e.body)
	case e.method == http.MethodGet && name == "" && flags == " -n "+parts[3]:
		return "kubectl get " + resource + "s" + flags + " -o yaml"
	case e.method == http.MethodGet && name != "":
		return "kubectl get " + resource + flags + name + " -o yaml"
	case e.method == http.MethodDelete && name != "" && len(e.body) == 0:
		return "kubectl delete " + resource + flags + name
	case e.method == http.MethodPatch && strings.HasPrefix(e.contentType, "application/apply-patch"):
		return "kubectl apply --server-side" + flags + " -f - <<<" + shellQuote(e.body)
	case e.method == http.MethodPatch && patches[e.contentType] != "":
		return "kubectl patch " + resource + flags + name + " --type=" + patches[e.contentType] + " -p " + shellQuote(e.body)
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
