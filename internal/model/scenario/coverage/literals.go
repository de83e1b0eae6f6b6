package coverage

import (
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/service-conformance/conformance/internal/model/scenario"
)

// defaultPort is the port number that a generated Service starts with.
const defaultPort = 80

// specialPortNumbers are port numbers that a proxy might treat specially: those of HTTP, HTTPS, DNS, SSH, control planes, databases and metrics, and the
// limits of privileged ports and of int16. Successive planned scenarios use them in turn in place of defaultPort. Their count is prime, so that a
// number is not always paired with the same entry of another rotating list, such as portNameVariants.
var specialPortNumbers = []int32{443, 53, 80, 8443, 22, 6443, 10250, 3306, 5432, 6379, 9090, 1023, 1024, 32767, 32768, 9100, 2379}

// portNameVariants keep a port name, cut it to 1 character, or pad it in front to the maximum of 63. Successive rows of the plan use them in turn.
var portNameVariants = []func(string) string{
	func(name string) string { return name },
	func(name string) string { return name[:1] },
	func(name string) string {
		return strings.Repeat(scenario.Padding, validation.DNS1123LabelMaxLength-len(name)) + name
	},
}

// withRotatedPortNumberAndNames returns a copy of s with other port numbers and names for Service 0, selected by serial, the row's position in plan.txt.
// No expected outcome depends on them. A provisioned load balancer keeps its port number, because some implementations open that port on the nodes.
func withRotatedPortNumberAndNames(s scenario.Scenario, serial int) scenario.Scenario {
	s = scenario.Clone(s)
	rename := func(name *string) {
		if name != nil && (*name == "tcp" || *name == "udp") {
			*name = portNameVariants[serial%len(portNameVariants)](*name)
		}
	}
	for _, state := range s.States {
		if v := state.Service(0); v != nil {
			for i := range v.Ports {
				rename(&v.Ports[i].Name)
				if v.Ports[i].Number == defaultPort && !v.Provisioned {
					v.Ports[i].Number = specialPortNumbers[serial%len(specialPortNumbers)]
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
