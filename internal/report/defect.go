package report

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"github.com/service-conformance/conformance/framework/spec"
)

// ErrNoDefect means that no check failed the requirement, so there is no bug report to write.
var ErrNoDefect = errors.New("none of its checks failed in this report")

// maxDefectChecks is the maximum number of failed checks that a generated bug report describes.
const maxDefectChecks = 2

// runNamespacePattern matches the names of the namespaces that checks create. A bug report replaces them with defectNamespace.
var runNamespacePattern = regexp.MustCompile(`conformance-[a-z0-9]{6}-(lent|api|[0-9]+)-[0-9]+(-again)?(-[0-9]+)?`)

const defectNamespace = "defect"

// Defect renders a Markdown bug report on a failed requirement: the documented and observed behavior, the requests that
// reproduce it on any cluster, and the environment. It returns ErrNoDefect if no check failed the requirement.
func (r *Report) Defect(id spec.ID) ([]byte, error) {
	failing, err := r.SimplestChecks(id)
	if err != nil {
		return nil, err
	}
	requirement := spec.Default().Get(id)
	var b strings.Builder
	fmt.Fprintf(&b, "# %s does not meet: %s\n\n## Documented behavior\n\n%s (%s)\n\n", MarkdownText(r.Accused(id)), MarkdownText(requirement.Statement), MarkdownText(requirement.Statement), requirement.Level)
	for _, s := range spec.Default().References(requirement) {
		name := s.Document.Title
		if s.Section != "" {
			name += ", " + s.Section
		}
		fmt.Fprintf(&b, "- [%s](%s)\n", MarkdownText(name), s.URL)
	}
	b.WriteString("\n## Observed behavior\n")
	for _, c := range failing[:min(len(failing), maxDefectChecks)] {
		v := c.failureView(id)
		fmt.Fprintf(&b, "\n```\n%s\n```\n", escapeCodeBlock(v.text(Palette{}, fullLimits)))
	}
	if n := len(failing) - maxDefectChecks; n > 0 {
		fmt.Fprintf(&b, "\n%s failed.\n", counted(n, "more check"))
	}
	if known := failing[0].KnownDeviation; known != nil {
		fmt.Fprintf(&b, "\n## Cause\n\n%s\n", MarkdownText(known.Reason))
		if known.Source != "" {
			fmt.Fprintf(&b, "\nSource: %s\n", MarkdownText(known.Source))
		}
		if known.Link != "" {
			fmt.Fprintf(&b, "\nDiscussed at %s\n", MarkdownText(known.Link))
		}
	}
	b.WriteString("\n## How to reproduce it\n\n")
	easiest, _ := r.FailedChecks(id) // SimplestChecks has already returned any error
	if t := easiest[0].Failure.Transcript; t != nil && t.Obstacle == "" {
		fmt.Fprintf(&b, "The cluster had the Service CIDR %s. `conformance report defect REPORT %s --script` writes a script that needs only bash and kubectl.\n\n",
			MarkdownText(strings.Join(t.ServiceCIDRs, ",")), id)
	}
	if requests := failing[0].Failure.Reproduce; len(requests) > 0 {
		requests = slices.DeleteFunc(portableRequests(requests), func(request string) bool { return strings.HasPrefix(request, "kubectl create namespace ") })
		fmt.Fprintf(&b, "The requests that the check sent, with the values that this cluster chose:\n\n```sh\nkubectl create namespace %s\n%s\n```\n\n", defectNamespace,
			escapeCodeBlock(runNamespacePattern.ReplaceAllString(strings.Join(requests, "\n"), defectNamespace)))
	}
	fmt.Fprintf(&b, "To run the whole check:\n\n```sh\nconformance run --tier cluster --kubeconfig KUBECONFIG --focus %s\n```\n\n## Environment\n\n%s", shellescape.Quote(r.Focus(id)), r.environmentMarkdown())
	return []byte(b.String()), nil
}

// Focus returns the value of --focus that tests a failed requirement again.
func (r *Report) Focus(id spec.ID) string { return strings.Join(r.focusPatterns(id), ",") }

// portableRequests rewrites requests so that another cluster accepts them. From each object that was read back, it removes what the
// API server had set: the object's identity and its allocated cluster IPs.
func portableRequests(requests []string) []string {
	rewritten := make([]string, len(requests))
	for i, request := range requests {
		rewritten[i] = request
		command, body, found := strings.Cut(request, " <<<'")
		if !found || !strings.HasSuffix(body, "}'") {
			continue
		}
		var object struct {
			APIVersion string         `json:"apiVersion"`
			Kind       string         `json:"kind"`
			Metadata   map[string]any `json:"metadata"`
			Spec       map[string]any `json:"spec,omitempty"`
			Status     map[string]any `json:"status,omitempty"`
		}
		if json.Unmarshal([]byte(strings.ReplaceAll(strings.TrimSuffix(body, "'"), `'\''`, "'")), &object) != nil || object.Metadata["managedFields"] == nil {
			continue
		}
		for _, field := range []string{"uid", "resourceVersion", "creationTimestamp", "generation", "managedFields", "namespace"} {
			delete(object.Metadata, field)
		}
		if ip, _ := object.Spec["clusterIP"].(string); ip != "" && !slices.ContainsFunc(rewritten[:i], func(before string) bool { return strings.Contains(before, `"`+ip+`"`) }) {
			if ips, _ := object.Spec["clusterIPs"].([]any); len(ips) > 0 && ips[0] == ip {
				delete(object.Spec, "clusterIP")
				delete(object.Spec, "clusterIPs")
			}
		}
		if text, err := json.Marshal(object); err == nil {
			rewritten[i] = command + " <<<'" + strings.ReplaceAll(string(text), "'", `'\''`) + "'"
		}
	}
	return rewritten
}

// Accused returns the name of the component responsible for a requirement: the service proxy, DNS, load balancer provider or control plane.
func (r *Report) Accused(id spec.ID) string {
	requirement := spec.Default().Get(id)
	if r.Submitter != nil && (isReference(&r.Candidate) || len(r.Profiles) == 1 && spec.IsOptional(requirement.Feature)) { // reference run, or one feature only
		return r.Overview().Subject
	}
	if version := r.Candidate.Components["coredns"]; version != "" && requirement.Feature == spec.FeatureServiceDNS {
		return "CoreDNS v" + version
	}
	if s := r.Submitter; s != nil && requirement.Feature == spec.FeatureLoadBalancer && r.Candidate.Declarations[spec.LoadBalancers] == "another-way" { // the submitted project, not the proxy, provides the load balancers
		return r.Overview().Subject
	}
	if d := r.Candidate.DataPlane; d.Name != "" && requirement.Part() == spec.DataPlanePart {
		name := d.String()
		if r.Candidate.ProxyMode != "" {
			name += " in " + r.Candidate.ProxyMode + " mode"
		}
		return name
	}
	if hasUnidentifiedProxy(&r.Candidate) && requirement.Part() == spec.DataPlanePart {
		return "The cluster's service proxy"
	}
	return strings.TrimSpace(r.Candidate.Implementation + " " + r.Candidate.Version)
}

// environmentMarkdown lists the tested components, the tier, the suite version and the seed, as Markdown.
func (r *Report) environmentMarkdown() string {
	var b strings.Builder
	add := func(name, value string) {
		if value != "" {
			fmt.Fprintf(&b, "- %s: %s\n", name, MarkdownText(value))
		}
	}
	c := &r.Candidate
	add("control plane", strings.TrimSpace(c.Implementation+" "+c.Version))
	if c.DataPlane.Name != "" {
		add("service proxy", c.DataPlane.String())
	}
	if s := r.Submitter; s != nil && s.Project != c.DataPlane.Name {
		add("subject", r.Overview().Subject)
	}
	add("kube-proxy mode", c.ProxyMode)
	for _, name := range slices.Sorted(maps.Keys(c.Components)) {
		add(name, c.Components[name])
	}
	add("tier", c.Tier)
	add("suite", r.SuiteVersion)
	add("seed", fmt.Sprint(r.Seed))
	return b.String()
}

// escapeCodeBlock escapes text so that it cannot close the Markdown code block around it.
func escapeCodeBlock(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	for i, l := range lines {
		lines[i] = visible(strings.TrimRight(l, " \t"))
	}
	return strings.ReplaceAll(strings.Join(lines, "\n"), "```", "'''")
}
