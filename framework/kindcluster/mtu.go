package kindcluster

import (
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
)

const (
	ethernetMTU = 1500
	readMTU     = "cat /sys/class/net/eth0/mtu"
)

// lowerMTU returns a script that gives a container Ethernet's MTU if the datagrams that checks expect to be fragmented would fit into one packet.
// kind's network has the MTU of Docker's default one, which can be 65535. The pod network takes the node's MTU when it starts.
func lowerMTU() string {
	return fmt.Sprintf("if test $(%s) -gt %d; then ip link set eth0 mtu %d; fi\n", readMTU, slices.Min(candidate.FragmentedSizes()), ethernetMTU)
}
