package cluster

import (
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
)

// remedy says how to get past the refusal of an object. Policies word their refusals freely, so it goes by keywords.
func remedy(kind string, refusal error) string {
	text := strings.ToLower(refusal.Error())
	mentions := func(words ...string) bool {
		for _, word := range words {
			if strings.Contains(text, word) {
				return true
			}
		}
		return false
	}
	exempt := "exempt namespaces with the label " + candidate.RunLabel + " from that policy"
	switch {
	case mentions(`forbidden: user "`):
		return "grant the permissions in fixtures/rbac.yaml"
	case kind == "Namespace" && mentions("annotation"):
		return "add the annotation with --namespace-annotation KEY=VALUE"
	case kind == "Namespace" && mentions("pod-security"):
		return "set a level that the cluster allows with --namespace-label " + candidate.PodSecurityLabel + "=LEVEL"
	case kind == "Namespace":
		return "add what the policy requires with --namespace-label or --namespace-annotation"
	case mentions("error looking up service account"):
		return "check that the ServiceAccount controller is running"
	case mentions("podsecurity", "hostnetwork", "security context constraint"):
		return exempt + " (on OpenShift, grant an SCC that allows hostNetwork)"
	case mentions("label"):
		return "add the label with --object-label KEY=VALUE, or " + exempt
	case kind == "Pod" && mentions("quota", "cpu", "memory", "limits"):
		return "change the requests and limits with --pod-resources, or " + exempt
	case kind == "Pod" && mentions("image", "registr"):
		return "name an image that the policy allows with --base-image or --agent-image"
	}
	return exempt + "; --namespace-label and --object-label add labels that it may look for"
}
