package reproducer

import (
	"encoding/json"
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// Policy holds the settings that the original run needed to pass its cluster's admission control, so that the script can use them too. The recorded
// requests already contain Metadata.ObjectLabels.
type Policy struct {
	candidate.Metadata
	Resources corev1.ResourceRequirements
	// NodeSelector and Tolerations use the syntax of the run's flags. They are the defaults of $NODE_SELECTOR and $TOLERATIONS.
	NodeSelector string
	Tolerations  []string
	// PullSecret is only suggested in a comment. A report is untrusted, so it must not choose which Secret is read.
	PullSecret string
}

func quoteJSON(value any) string {
	text, _ := json.Marshal(value) // cannot fail: callers pass only plain data
	return shellQuote(string(text))
}

// mergeLabels merges two label maps, and prefers the values of the second. It returns nil if both are empty.
func mergeLabels(base, top map[string]string) map[string]string {
	if len(base)+len(top) == 0 {
		return nil
	}
	all := map[string]string{}
	maps.Copy(all, base)
	maps.Copy(all, top)
	return all
}

func (w *scriptWriter) writeCreateNamespace(v *variable, traffic bool) {
	var own map[string]string
	if traffic {
		own = map[string]string{testobjects.PodSecurityLabel: "privileged"}
	}
	command, labels := `create_namespace "$`+w.variableName(v)+`"`, mergeLabels(own, w.policy.NamespaceLabels)
	switch annotations := w.policy.NamespaceAnnotations; {
	case len(annotations) > 0:
		w.writeLine("NAMESPACE_ANNOTATIONS=${NAMESPACE_ANNOTATIONS-%s}", quoteJSON(annotations)) // a bundle has placeholders for the values
		command += " " + quoteJSON(labels) + ` "$NAMESPACE_ANNOTATIONS"`
	case len(labels) > 0:
		command += " " + quoteJSON(labels)
	}
	w.writeLine("%s", command)
}

// writePodSettings writes the shell variables that the functions need_nodes and start_pod of traffic.sh read.
func (w *scriptWriter) writePodSettings() {
	p := &w.policy
	if p.PullSecret != "" {
		w.writeLine("%s", shellComment("To pull as the run did, set PULL_SECRET="+p.PullSecret))
	}
	w.writeLine("NODE_SELECTOR=${NODE_SELECTOR-%s} TOLERATIONS=${TOLERATIONS-%s}", shellQuote(p.NodeSelector), shellQuote(strings.Join(p.Tolerations, " ")))
	w.writeLine("object_labels=%s pod_resources=%s", quoteJSON(mergeLabels(nil, p.ObjectLabels)), quoteJSON(p.Resources))
	if p.NamespaceLabels[testobjects.PodSecurityLabel] == "restricted" {
		w.writeLine("restrict_pods")
	}
	w.writeLine("copy_pull_secret")
}
