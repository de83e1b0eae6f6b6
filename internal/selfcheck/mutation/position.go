package mutation

import (
	"crypto/sha256"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// position is one item in a list of at least two. To ignore a field there and nowhere else, the filter moves the item to a second
// Service, the twin, which has copies of the EndpointSlices.
type position struct {
	list  string
	index int
}

const (
	portsPath       = "spec.ports"
	clusterIPsPath  = "spec.clusterIPs"
	familiesPath    = "spec.ipFamilies"
	externalIPsPath = "spec.externalIPs"
	ingressPath     = "status.loadBalancer.ingress"
)

func positions() (found []*position) {
	for _, last := range []position{{portsPath, 3}, {familiesPath, 1}, {externalIPsPath, 2}, {ingressPath, 2}} {
		for i := range last.index + 1 {
			found = append(found, &position{last.list, i})
		}
	}
	return found
}

// Splits reports whether m shows the proxy two Services in place of one. That alone can change its behavior: the two do not share
// their affine clients, for example. Scope.Control tells the effects apart.
func (m *Mutation) Splits() bool { return m.position != nil }

func (p *position) String() string { return fmt.Sprintf("item %d of %s", p.index+1, p.list) }

func (p *position) isExternal() bool { return p.list == externalIPsPath || p.list == ingressPath }

func (p *position) in(o object) bool {
	proxied := valueAt(o, "spec.clusterIP") != "None" && length(valueAt(o, clusterIPsPath)) > 0
	return proxied && length(valueAt(o, p.list)) > max(p.index, 1)
}

// twinOf returns a copy of a Service or an EndpointSlice for the twin. No real Service has a dot in its name.
func twinOf(o object) object {
	const suffix = ".twin"
	u := (&unstructured.Unstructured{Object: o}).DeepCopy()
	u.SetName(u.GetName() + suffix)
	u.SetUID(u.GetUID() + suffix)
	if labels := u.GetLabels(); labels[discoveryv1.LabelServiceName] != "" {
		labels[discoveryv1.LabelServiceName] += suffix
		u.SetLabels(labels)
	}
	return u.Object
}

// split removes the item from a Service, and returns the twin that serves it.
func (p *position) split(o object) object {
	twin := twinOf(o)
	if p.list != familiesPath { // each family has a health check server of its own
		setAt(twin, "spec.healthCheckNodePort", nil)
	}
	if p.isExternal() {
		dropAddresses(twin)
	}
	lists := []string{p.list}
	if p.list == familiesPath {
		lists = append(lists, clusterIPsPath)
	}
	for _, list := range lists {
		items := listAt(o, list)
		setAt(twin, list, []any{items[p.index]})
		setAt(o, list, slices.Delete(items, p.index, p.index+1))
	}
	for _, s := range []object{o, twin} {
		setAt(s, "spec.clusterIP", listAt(s, clusterIPsPath)[0])
	}
	return twin
}

// dropAddresses leaves a twin none of the addresses of its Service. kube-proxy skips a Service without a cluster IP, so it gets
// unused ones, from the reserved 240.0.0.0/8 and the discard prefix 100::/64.
func dropAddresses(twin object) {
	setAt(twin, externalIPsPath, nil)
	setAt(twin, ingressPath, nil)
	for _, port := range objectsIn(valueAt(twin, portsPath)) {
		delete(port, "nodePort")
	}
	ips := listAt(twin, clusterIPsPath)
	for i, ip := range ips {
		text := fmt.Sprint(ip)
		h := sha256.Sum256([]byte(text))
		if ips[i] = netip.AddrFrom4([4]byte{240, h[0], h[1], h[2]}).String(); strings.Contains(text, ":") {
			ips[i] = netip.AddrFrom16([16]byte{0: 1, 13: h[0], h[1], h[2]}).String()
		}
	}
}

func listAt(o object, path string) []any {
	items, _ := valueAt(o, path).([]any)
	return items
}

// setAt sets a field, or removes it if value is nil.
func setAt(o object, path string, value any) { Field{steps: strings.Split(path, ".")}.set(o, value) }
