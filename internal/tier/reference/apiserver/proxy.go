package apiserver

import (
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// podNetwork is a function that sends a GET for target (a path and query) to a pod. It returns the body, or nil if the connection is refused.
type podNetwork = func(to netip.AddrPort, target string) []byte

// ConnectPods sets the function through which the proxy subresource reaches pods. The function sends a GET with a path and query
// to the given address, and returns the JSON response body, or nil if the connection is refused.
func (s *Server) ConnectPods(get func(to netip.AddrPort, target string) []byte) {
	s.podNetwork.Store(&get)
}

// proxyPortRule returns the Service port that a proxy URL selects, or nil.
type proxyPortRule = func(svc *corev1.Service, port string) *corev1.ServicePort

var (
	// The URL selects a Service port by name or number. A URL without a port selects the unnamed port.
	selectProxyPort = rulebook.Rule(requestRules, "proxied-port", func(svc *corev1.Service, port string) *corev1.ServicePort {
		for i := range svc.Spec.Ports {
			if p := &svc.Spec.Ports[i]; p.Name == port || strconv.Itoa(int(p.Port)) == port {
				return p
			}
		}
		return nil
	}, spec.ProxySubresourceForwards)

	proxyRequestURI = rulebook.Rule(requestRules, "proxied-target", func(rq *request) string {
		return (&url.URL{Path: "/" + rq.rest, RawQuery: rq.r.URL.RawQuery}).RequestURI()
	}, spec.ProxySubresourceForwards)
)

// proxy serves the proxy subresource of a Service. Like kube-apiserver, it returns 404 for a missing Service only if the URL has a port.
func (rq *request) proxy() error {
	_, name, port, ok := utilnet.SplitSchemeNamePort(rq.name)
	if !ok {
		return apierrors.NewBadRequest(fmt.Sprintf("invalid service request %q", rq.name))
	}
	found, get := rq.server.store.get(services, rq.namespace, name), rq.server.podNetwork.Load()
	if found == nil && port != "" {
		return storeError(errNotFound, services, rq.namespace, name)
	}
	var to netip.AddrPort
	if found != nil && get != nil {
		svc := found.stored.(*corev1.Service)
		if p := selectProxyPort.In(rq.book).Do(svc, port); p != nil {
			to = rq.server.readyPodEndpoint(svc, p.Name)
		}
	}
	if !to.IsValid() {
		return noEndpointAnswers.In(rq.book).Do(name)
	}
	body := (*get)(to, proxyRequestURI.In(rq.book).Do(rq))
	if body == nil {
		return apierrors.NewServiceUnavailable(fmt.Sprintf("connect to %s: connection refused", to))
	}
	rq.w.Header().Set("Content-Type", mediaJSON)
	rq.w.WriteHeader(http.StatusOK)
	_, _ = rq.w.Write(body) // fails only if the client has gone
	return nil
}

// readyPodEndpoint returns the address of a ready, Pod-backed endpoint for the named port of svc, or the zero AddrPort if there is none.
func (s *Server) readyPodEndpoint(svc *corev1.Service, portName string) netip.AddrPort {
	for _, slice := range s.endpointSlicesOf(svc) {
		for _, p := range slice.Ports {
			if p.Port == nil || ptr.Deref(p.Name, "") != portName {
				continue
			}
			for _, e := range slice.Endpoints {
				if e.TargetRef == nil || len(e.Addresses) == 0 || !ptr.Deref(e.Conditions.Ready, true) {
					continue
				}
				if a, err := netip.ParseAddr(e.Addresses[0]); err == nil {
					return netip.AddrPortFrom(a, uint16(*p.Port))
				}
			}
		}
	}
	return netip.AddrPort{}
}
