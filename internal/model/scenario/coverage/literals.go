package coverage

import (
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/service-conformance/conformance/internal/model/scenario"
)

// defaultPort is the port of a draft.
const defaultPort = 80

// literalPorts replace defaultPort, rotating through the rows of the plan. A proxy may treat them specially: they are
// the ports of HTTP, HTTPS, DNS, SSH, control planes, databases and metrics, and the boundaries of privileged ports and
// of int16. Their count is prime, so the rotation does not stay in step with the others.
var literalPorts = []int32{443, 53, 80, 8443, 22, 6443, 10250, 3306, 5432, 6379, 9090, 1023, 1024, 32767, 32768, 9100, 2379}

// portNames rotate through the rows too. A port name has 1 to 63 characters, and the long names differ only at the end.
var portNames = []func(string) string{
	func(name string) string { return name },
	func(name string) string { return name[:1] },
	func(name string) string {
		return strings.Repeat(scenario.Padding, validation.DNS1123LabelMaxLength-len(name)) + name
	},
}

// withLiterals replaces the default port number and names of Service 0 with those for a row's serial number. No outcome
// depends on them. A provisioned load balancer keeps its port, because some implementations open it on the nodes.
func withLiterals(s scenario.Scenario, serial int) scenario.Scenario {
	s = scenario.Clone(s)
	rename := func(name *string) {
		if name != nil && (*name == "tcp" || *name == "udp") {
			*name = portNames[serial%len(portNames)](*name)
		}
	}
	for _, state := range s.States {
		if v := state.Service(0); v != nil {
			for i := range v.Ports {
				rename(&v.Ports[i].Name)
				if v.Ports[i].Number == defaultPort && !v.Provisioned {
					v.Ports[i].Number = literalPorts[serial%len(literalPorts)]
				}
			}
		}
		for _, l := range state.Slices {
			for _, port := range l.Ports {
				if l.Service != neighborID {
					rename(port.Name)
				}
			}
		}
	}
	return s
}
