package spec

import (
	"fmt"
	"strconv"
	"strings"
)

// PortRange is a range of ports, both ends included.
type PortRange struct{ First, Last int }

// DefaultNodePorts is kube-apiserver's default node port range (docs/concepts/services-networking/service, "NodePort").
var DefaultNodePorts = PortRange{First: 30000, Last: 32767}

// ParsePortRange reads "30000-32767". Empty text is DefaultNodePorts.
func ParsePortRange(text string) (PortRange, error) {
	if text == "" {
		return DefaultNodePorts, nil
	}
	first, last, _ := strings.Cut(text, "-")
	var r PortRange
	var errFirst, errLast error
	r.First, errFirst = strconv.Atoi(first)
	r.Last, errLast = strconv.Atoi(last)
	if errFirst != nil || errLast != nil || r.First < 1 || r.Last < r.First || r.Last > 65535 {
		return PortRange{}, fmt.Errorf("node port range %q: expected two ports within 1-65535, such as %s", text, DefaultNodePorts)
	}
	return r, nil
}

func (r PortRange) String() string { return fmt.Sprintf("%d-%d", r.First, r.Last) }

// Contains reports whether a port is in the range.
func (r PortRange) Contains(port int) bool { return port > 0 && port >= r.First && port <= r.Last }

// Size is the number of ports. The zero value has none.
func (r PortRange) Size() int {
	if r.First == 0 {
		return 0
	}
	return r.Last - r.First + 1
}

// Intersect returns the ports that are in both ranges.
func (r PortRange) Intersect(o PortRange) PortRange {
	if both := (PortRange{max(r.First, o.First), min(r.Last, o.Last)}); both.First <= both.Last {
		return both
	}
	return PortRange{}
}
