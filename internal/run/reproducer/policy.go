package reproducer

import (
	"encoding/json"
	"maps"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Policy has the settings that the run needed to satisfy its cluster's admission rules. A script applies them too. The
// requests of a transcript already have the object labels.
type Policy struct {
	candidate.Metadata
	Resources corev1.ResourceRequirements
	// NodeSelector and Tolerations are written as the flags take them. They are the defaults of the script's variables.
	NodeSelector string
	Tolerations  []string
	// Image and PullSecret are only suggested in a comment. A report is untrusted, so it must not choose what runs in the
	// host network, or which Secret is read.
	Image, PullSecret string
}

// jsonWord returns plain data as JSON in one shell word.
func jsonWord(value any) string {
	text, _ := json.Marshal(value) // plain data always has an encoding
	return quote(string(text))
}

// overlay merges two label maps, with top taking precedence. It returns nil if both are empty.
func overlay(base, top map[string]string) map[string]string {
	if len(base)+len(top) == 0 {
		return nil
	}
	all := map[string]string{}
	maps.Copy(all, base)
	maps.Copy(all, top)
	return all
}

func (w *writer) createNamespace(v *variable, traffic bool) {
	var own map[string]string
	if traffic {
		own = map[string]string{candidate.PodSecurityLabel: "privileged"}
	}
	command, labels := `create_namespace "$`+w.name(v)+`"`, overlay(own, w.policy.NamespaceLabels)
	switch annotations := w.policy.NamespaceAnnotations; {
	case len(annotations) > 0:
		command += " " + jsonWord(labels) + " " + jsonWord(annotations)
	case len(labels) > 0:
		command += " " + jsonWord(labels)
	}
	w.line("%s", command)
}

// podSettings sets the variables that need_nodes and start_pod read.
func (w *writer) podSettings() {
	p := &w.policy
	for _, v := range [][2]string{{"IMAGE", p.Image}, {"PULL_SECRET", p.PullSecret}} {
		if v[1] != "" {
			w.line("%s", comment("To pull as the run did, set "+v[0]+"="+v[1]))
		}
	}
	w.line("NODE_SELECTOR=${NODE_SELECTOR-%s} TOLERATIONS=${TOLERATIONS-%s}", quote(p.NodeSelector), quote(strings.Join(p.Tolerations, " ")))
	w.line("pod_labels=%s pod_resources=%s", jsonWord(overlay(nil, p.ObjectLabels)), jsonWord(p.Resources))
	if p.NamespaceLabels[candidate.PodSecurityLabel] == "restricted" {
		w.line("restrict_pods")
	}
	w.line("copy_pull_secret")
}
