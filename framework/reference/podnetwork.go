package reference

import (
	"encoding/json"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
)

// answerGet is what the backend at an address answers to an HTTP GET from the API server; nil if none listens there.
// It has the fields of a real test backend's answer.
func (w *world) answerGet(to netip.AddrPort, target string) []byte {
	w.mu.Lock()
	defer w.mu.Unlock()
	p, _ := w.backendAt(to, corev1.ProtocolTCP)
	if p == nil {
		return nil
	}
	body, _ := json.Marshal(map[string]any{"request": target, "namespace": p.Namespace, "pod": p.Name, "port": to.Port()}) // text and a number
	return body
}
