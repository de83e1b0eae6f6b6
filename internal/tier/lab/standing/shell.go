package standing

import (
	"os"
	"strings"

	"github.com/service-conformance/conformance/internal/tier/lab/process"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
)

// ShellOptions select the command that Shell runs, and the node or pod to run it in.
type ShellOptions struct {
	// Place is a node's name, a pod's name, NAMESPACE/POD, or "outside" for an external client whose gateway is the first node.
	Place string
	// Command is the program and its arguments. Empty means the user's shell.
	Command []string
	// Name and StateDir are as in UpOptions.
	Name, StateDir string
}

// shellEnvironment returns the user's environment, with the lab's PATH and a kubeconfig that works on the nodes.
func shellEnvironment(r *Running, place string) []string {
	var env []string
	for _, s := range os.Environ() {
		switch name, _, _ := strings.Cut(s, "="); name {
		case "PATH", "KUBECONFIG", process.LabVariable, process.LabVariable + "_PLACE":
		default:
			env = append(env, s)
		}
	}
	if namespace, _, isPod := strings.Cut(place, "/"); isPod {
		env = append(env, dnsSearchEnvVar+"="+programs.SearchList(namespace))
	}
	return append(env, "PATH="+process.BeforeOwnPath(r.Path), "KUBECONFIG="+r.NodesKubeconfig, process.LabVariable+"="+r.Dir, process.LabVariable+"_PLACE="+place)
}

// dnsSearchEnvVar is the environment variable that overrides the search list in /etc/resolv.conf; see resolv.conf(5).
const dnsSearchEnvVar = "LOCALDOMAIN"
