package reproducer

import (
	"cmp"
	_ "embed"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

var (
	// shellLibrary and trafficLibrary hold shell functions, separated by blank lines. Each script includes only the functions that it calls.
	//go:embed library.sh
	shellLibrary string
	//go:embed traffic.sh
	trafficLibrary string
	//go:embed agent.py
	agentProgram string
)

var shellFunctionPattern = regexp.MustCompile(`(?m)^(\w+)\(\) \{`)

// script returns the whole script: its heading, the steps as the function main, and the functions that they need.
func (p *plan) script(heading string) []byte {
	main := p.mainFunctions()
	split := func(library string) []string { return strings.Split(strings.TrimSpace(library), "\n\n")[1:] } // the first paragraph is the file's header comment
	paragraphs := slices.Insert(split(shellLibrary), 1, split(trafficLibrary)...)
	included, text := make([]bool, len(paragraphs)), main
	for more := true; more; {
		more = false
		for i, paragraph := range paragraphs {
			name := shellFunctionPattern.FindStringSubmatch(paragraph)
			if !included[i] && (name == nil || regexp.MustCompile(`(?m)^(?:[ \t]*(?:[^#\s].*)?[\s;(=])?`+name[1]+`([\s;)]|$)`).MatchString(text)) {
				included[i], more, text = true, true, text+paragraph+"\n"
			}
		}
	}
	library := ""
	for i, paragraph := range paragraphs {
		if included[i] {
			library += "\n" + paragraph + "\n"
		}
	}
	library = strings.NewReplacer("@ACCEPTED_PATHS@", strings.Join(acceptedPaths, ","), "@AGENT@\n", agentProgram).Replace(library)
	return []byte("#!/usr/bin/env bash\n" + heading + "\n" + main + library)
}

const maxMessageLines = 16

func scriptHeading(r *report.Report, c *report.CheckVerdict, requirement *spec.Requirement) string {
	lines := []string{fmt.Sprintf("Reproducer for %s (%s), written by `conformance report defect --script`.", requirement.ID, requirement.Level), "", requirement.Statement}
	for _, source := range spec.Default().References(requirement) {
		lines = append(lines, source.URL)
	}
	t := c.Transcript(requirement.ID)
	lines = append(lines, "", fmt.Sprintf("On %s, with the Service CIDR %s:", r.Accused(requirement.ID), strings.Join(t.ServiceCIDRs, ",")))
	message := strings.Split(strings.TrimSpace(c.Failure.Message), "\n")
	for _, line := range message[:min(len(message), maxMessageLines)] {
		lines = append(lines, "  "+line)
	}
	lines = append(lines, "",
		"It needs bash and kubectl, and uses kubectl's current context. It works in a new namespace, which it deletes.",
		"Requests go through a temporary `kubectl proxy` on localhost, so that they arrive exactly as written.",
		"Exit status: 1 if the bug shows, 0 if it does not, 2 if the cluster does not fit or the setup fails.")
	if len(t.Nodes) > 0 {
		lines = append(lines, "Its pods run Python; set IMAGE to use a mirror. Set ATTEMPTS to try more often.")
	}
	if last := t.Steps[len(t.Steps)-1].Probes; len(last) > 0 && last[0].Gateway != "" {
		lines = append(lines, "On kind, the external client is a container, to which the nodes get a temporary route. Elsewhere, set EXTERNAL_CLIENT to a command",
			"that starts a shell with python3, such as 'ssh HOST'. That host must route 198.19.0.0/16 and 2001:db8:51::/112 through the node $GATEWAY.")
	}
	var b strings.Builder
	for _, line := range lines {
		b.WriteString(shellComment(line) + "\n")
	}
	return b.String()
}

func shellComment(text string) string { return strings.TrimRight("# "+plaintext.Line(text), " ") }

var (
	bareWordPattern        = regexp.MustCompile(`^[\w./:,=%+@-]+$`)
	doubleQuoteSafePattern = regexp.MustCompile(`^[\w./:,=%+@?&-]*$`)
)

// shellQuote returns text as one shell word that the shell does not expand, and that is safe to print to a terminal.
func shellQuote(text string) string {
	switch {
	case bareWordPattern.MatchString(text):
		return text
	case plaintext.Line(text) == text:
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
	var b strings.Builder
	for _, c := range []byte(text) {
		switch {
		case c == '\n':
			b.WriteString(`\n`)
		case c < ' ' || c > '~' || slices.Contains([]byte(`'\#`), c):
			fmt.Fprintf(&b, `\%03o`, c)
		default:
			b.WriteByte(c)
		}
	}
	return "$'" + b.String() + "'"
}

func (w *scriptWriter) shellWord(t template) string {
	literals := w.expand(t, identity, func(*variable) string { return "" })
	switch {
	case literals == string(t):
		return shellQuote(literals)
	case doubleQuoteSafePattern.MatchString(literals):
		return `"` + bracedVariablePattern.ReplaceAllString(w.expand(t, identity, func(v *variable) string { return "${" + w.variableName(v) + "}" }), "$$$1$2") + `"`
	}
	return cmp.Or(w.expand(t, func(literal string) string {
		if literal == "" {
			return ""
		}
		return shellQuote(literal)
	}, func(v *variable) string { return `"$` + w.variableName(v) + `"` }), "''")
}

// bracedVariablePattern matches a shell reference ${name} that can be shortened to $name.
var bracedVariablePattern = regexp.MustCompile(`\$\{(\w+)\}([^\w$]|$)`)
