package dataplane

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/service-conformance/conformance/internal/tier/lab/controlplane"
)

// kubeletPort is where the API server contacts a kubelet for logs, exec and port forwarding.
const kubeletPort = 10250

// StartKubelets serves a stub kubelet API on each node of a long-running lab (`conformance lab up`). The stub tells `kubectl logs`,
// `exec` and `port-forward` that the pods have no containers, and suggests an alternative.
func StartKubelets(w *World) error {
	certificate, key, err := w.parts.CA.Serving(controlplane.APIServerNames)
	if err != nil {
		return err
	}
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		return err
	}
	server := &http.Server{
		Handler: http.HandlerFunc(serveKubeletStub), ReadHeaderTimeout: time.Minute, ErrorLog: log.New(io.Discard, "", 0),
		TLSConfig: &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12},
	}
	for _, n := range w.Shared {
		var listener net.Listener
		err := n.network.Do(func() (err error) {
			listener, err = net.Listen("tcp", fmt.Sprintf(":%d", kubeletPort))
			return err
		})
		if err != nil {
			return fmt.Errorf("serve the kubelet API of %s: %w", n.Name, err)
		}
		go func() { _ = server.ServeTLS(listener, "", "") }()
	}
	return nil
}

// serveKubeletStub rejects a request to the kubelet API, whose path starts with OPERATION/NAMESPACE/POD. It responds with
// status 400, because kubectl then prints the response body.
func serveKubeletStub(w http.ResponseWriter, r *http.Request) {
	parts := strings.Split(strings.TrimPrefix(r.URL.Path, "/"), "/")
	pod := "NAMESPACE/POD"
	if len(parts) >= 3 {
		pod = parts[1] + "/" + parts[2]
	}
	text := "a lab pod is a network namespace with a test backend and no containers"
	switch parts[0] {
	case "containerLogs":
		text += ": it has no logs"
	case "exec", "run", "attach":
		text += fmt.Sprintf(": run a command in it with `conformance lab shell %s -- COMMAND`", pod)
	case "portForward":
		text += fmt.Sprintf(": reach it from a node (`conformance lab shell node-1 -- curl …`) or from within (`conformance lab shell %s`)", pod)
	}
	if parts[0] == "portForward" { // for this request, kubectl prints only a Status object
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusBadRequest)
		_ = json.NewEncoder(w).Encode(apierrors.NewBadRequest(text).Status())
		return
	}
	http.Error(w, text, http.StatusBadRequest)
}
