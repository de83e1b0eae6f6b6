package kindcluster

import (
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
)

const (
	ethernetMTU    = 1500
	readMTUCommand = "cat /sys/class/net/eth0/mtu"
)

// lowerMTUScript returns a script that lowers a container's MTU to 1500 if it is so high that the checks' large datagrams would not be
// fragmented. kind's network inherits the MTU of Docker's default network, which can be 65535, and the pod network inherits the node's MTU.
func lowerMTUScript() string {
	return fmt.Sprintf("if test $(%s) -gt %d; then ip link set eth0 mtu %d; fi\n", readMTUCommand, slices.Min(candidate.FragmentedSizes()), ethernetMTU)
}
