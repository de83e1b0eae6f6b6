package reference

import (
	"encoding/json"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
)

// backendHTTPResponse returns a backend's response to an HTTP GET from the API server, or nil if no backend listens at the address.
// The response has the same fields as a real test backend's.
func (w *world) backendHTTPResponse(to netip.AddrPort, target string) []byte {
	w.mu.Lock()
	defer w.mu.Unlock()
	p, _ := w.backendAt(to, corev1.ProtocolTCP)
	if p == nil {
		return nil
	}
	body, _ := json.Marshal(map[string]any{"request": target, "namespace": p.Namespace, "pod": p.Name, "port": to.Port()}) // plain values cannot fail to marshal
	return body
}
