package controlplane

import (
	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Kubeconfig returns a self-contained kubeconfig for an API server.
func Kubeconfig(a candidate.Access) ([]byte, error) {
	const name = "conformance-lab"
	type object map[string]any
	return yaml.Marshal(map[string]any{
		"apiVersion":      "v1",
		"kind":            "Config",
		"current-context": name,
		"clusters":        []object{{"name": name, "cluster": object{"server": a.URL, "certificate-authority-data": a.CA}}},
		"users":           []object{{"name": name, "user": object{"token": a.Token}}},
		"contexts":        []object{{"name": name, "context": object{"cluster": name, "user": name}}},
	})
}
