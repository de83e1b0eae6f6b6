package report

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// ErrNoDefect means that no check failed the requirement, so there is no bug report to write.
var ErrNoDefect = errors.New("none of its checks failed in this report")

// maxDefectChecks is the maximum number of failed checks that a generated bug report describes.
const maxDefectChecks = 2

// runNamespacePattern matches the names of the namespaces that checks create.
var runNamespacePattern = regexp.MustCompile(`conformance-[a-z0-9]{6}-(lent|api|[0-9]+)-[0-9]+(-again)?(-[0-9]+)?`)

// Defect renders a Markdown bug report on a failed requirement: the documented and observed behavior, the script that
// reproduces it, if there is one, and the environment. It returns ErrNoDefect if no check failed the requirement.
func (r *Report) Defect(id spec.ID, script []byte) ([]byte, error) {
	failing, err := r.SimplestChecks(id)
	if err != nil {
		return nil, err
	}
	requirement := spec.Default().Get(id)
	var b strings.Builder
	fmt.Fprintf(&b, "# %s: %s\n\n## Documented behavior\n\n%s (%s)\n\n",
		MarkdownText(r.Accused(id)), MarkdownText(cmp.Or(r.BugTitles(id)...)), MarkdownText(requirement.Statement), requirement.Level)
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
	if script != nil {
		fence := "```"
		for bytes.Contains(script, []byte(fence)) {
			fence += "`"
		}
		fmt.Fprintf(&b, "This script needs bash and kubectl, and exits 1 if the bug shows. The steps are at its top.\n\n"+
			"<details><summary>reproduce.sh</summary>\n\n%sbash\n%s%s\n\n</details>\n\n", fence, script, fence)
	}
	fmt.Fprintf(&b, "To run the whole check:\n\n```sh\nconformance run --tier cluster --kubeconfig KUBECONFIG %s\n```\n\n## Environment\n\n%s", shellescape.QuoteCommand(r.RerunArguments(id)), r.environmentMarkdown())
	return []byte(b.String()), nil
}

// Transcript returns what the check did until it failed requirement id, or nil. Earlier releases kept a transcript of traffic
// with the Failure, and no script is made from that.
func (c *CheckVerdict) Transcript(id spec.ID) *transcript.Transcript {
	if i := slices.IndexFunc(c.Outcomes, func(o verdict.Outcome) bool { return o.Requirement == id && o.Transcript != nil }); i >= 0 {
		return c.Outcomes[i].Transcript
	}
	if t := c.Failure.Transcript; t != nil && len(t.Nodes) > 0 {
		return nil
	}
	return c.Failure.Transcript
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
