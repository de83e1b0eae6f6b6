package kubelet

import (
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// expandServiceVariableReferences expands each $(NAME) that refers to a Service variable, unless the pod defines NAME itself. It also
// reduces the escape $$ to $. All other text is unchanged.
//
// References between the pod's own variables are not expanded. That would need their declaration order, which candidate.Pod does not record.
func expandServiceVariableReferences(r *Rules, value string, own map[string]string, serviceVars envVars) string {
	var out strings.Builder
	for {
		before, after, found := strings.Cut(value, "$")
		out.WriteString(before)
		if !found {
			return out.String()
		}
		if rest, escaped := cutEscapedDollar.In(r.book).Do(after); escaped {
			out.WriteByte('$')
			value = rest
			continue
		}
		name, rest, closed := strings.Cut(strings.TrimPrefix(after, "("), ")")
		known, ok := serviceVars[name]
		if _, hides := own[name]; !closed || !strings.HasPrefix(after, "(") || !ok || hides {
			out.WriteByte('$')
			value = after
			continue
		}
		out.WriteString(known)
		value = rest
	}
}

// $$ is an escaped $, and does not start a reference.
var cutEscapedDollar = rulebook.Rule(registry, "environment-escape-kept", func(afterDollar string) (rest string, escaped bool) {
	return strings.CutPrefix(afterDollar, "$")
}, spec.ProxyEnvironmentReferences)
