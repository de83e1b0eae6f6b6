package hazard

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// echoServer is a fake API server that rejects bodies containing "invalid", and counts the writes that it stores.
type echoServer struct{ storedWrites int }

func (e *echoServer) RoundTrip(r *http.Request) (*http.Response, error) {
	body, _ := io.ReadAll(r.Body)
	code := http.StatusCreated
	switch {
	case bytes.Contains(body, []byte("invalid")):
		code = http.StatusUnprocessableEntity
	case !r.URL.Query().Has("dryRun") || r.Method == http.MethodDelete:
		e.storedWrites++
	}
	return &http.Response{StatusCode: code, Body: io.NopCloser(bytes.NewReader(body))}, nil
}

func sendThroughGuard(g *Guard, method, target, body string) (reason string) {
	g.Owns, g.Primary = func(ns string) bool { return ns == "own" }, corev1.IPv4Protocol
	g.Blocked = func(r string) { reason = r }
	g.RoundTrip(httptest.NewRequest(method, target, strings.NewReader(body)))
	return reason
}

const servicesPath, endpointSlicesPath = "/api/v1/namespaces/own/services", "/apis/discovery.k8s.io/v1/namespaces/own/endpointslices"

func TestGuardStoresOnlyOrdinaryObjects(t *testing.T) {
	for _, c := range []struct{ method, target, body, blocked string }{
		{"POST", "/api/v1/namespaces", `{}`, ""},
		{"POST", "/k8s/clusters/behind-a-proxy" + servicesPath, `{"spec":{"ports":[{"port":80}],"externalIPs":["192.0.2.1"]}}`, ""},
		{"POST", servicesPath, `{"metadata":{"name":"invalid"},"spec":{"externalIPs":["127.0.0.1"]}}`, ""},
		{"POST", servicesPath + "?dryRun=All", `{"spec":{"type":"LoadBalancer"}}`, ""},
		{"POST", servicesPath, `{"spec":{"type":"LoadBalancer"}}`, "load balancer"},
		{"PATCH", servicesPath + "/a", "spec:\n  externalIPs: [10.0.0.1]", "real host"},
		{"PATCH", servicesPath + "/a", `{"spec":{"externalIPs":["192.0.02.1"]}}`, "non-canonical"},
		{"PATCH", servicesPath + "/a", `{"spec":{"externalIPs":["192.0.2.1","192.0.2.1"]}}`, "twice"},
		{"PATCH", servicesPath + "/a/status", `{"status":{"loadBalancer":{"ingress":[{"ip":"2001:db8::1"}]}}}`, "another IP family"},
		{"PUT", servicesPath + "/a", `{"spec":{"loadBalancerSourceRanges":[" 10.0.0.0/8"]}}`, "loadBalancerSourceRanges"},
		{"PUT", servicesPath + "/a", `{"spec":{"ports":[{"protocol":"SCTP"}]}}`, "SCTP"},
		{"POST", servicesPath, `{"metadata":{"namespace":"own","name":"` + strings.Repeat("s", 60) + `"},"spec":{"ports":[{"name":"` + strings.Repeat("p", 63) + `"}]}}`, ""},
		{"POST", servicesPath, `{"metadata":{"namespace":"own","name":"` + strings.Repeat("s", 61) + `"},"spec":{"ports":[{"name":"` + strings.Repeat("p", 63) + `"}]}}`, "128 characters"},
		{"PATCH", servicesPath + "/a", `[{"op":"add"}]`, "cannot be predicted"},
		{"POST", endpointSlicesPath, `{"ports":[{"port":80}],"endpoints":[{"addresses":["10.0.0.1"]}]}`, ""},
		{"POST", endpointSlicesPath, `{"ports":[{"name":"a"}]}`, "no number"},
		{"POST", endpointSlicesPath, `{"addressType":"FQDN"}`, "FQDN"},
		{"POST", "/api/v1/namespaces/own/endpoints", `{"subsets":[{"addresses":[` + strings.Repeat("{},", maxEndpoints) + `{}]}]}`, "endpoints"},
		{"POST", "/api/v1/namespaces/own/configmaps", `{}`, "configmaps"},
		{"PATCH", "/api/v1/nodes/a", `{}`, "outside its own namespaces"},
		{"DELETE", "/api/v1/namespaces/kube-system/services/kube-dns", `{}`, "outside its own namespaces"},
		{"DELETE", "/api/v1/namespaces/kube-system/services/kube-dns?dryRun=All", `{}`, "outside its own namespaces"},
	} {
		server := &echoServer{}
		reason := sendThroughGuard(&Guard{Next: server, DryRun: true}, c.method, c.target, c.body)
		if !strings.Contains(reason, c.blocked) || (reason == "") != (c.blocked == "") || reason != "" && server.storedWrites > 0 {
			t.Errorf("%s %s %s: blocked for %q with %d writes, want %q", c.method, c.target, c.body, reason, server.storedWrites, c.blocked)
		}
	}
}

func TestGuardLimitsTheNumberOfServices(t *testing.T) {
	server := &echoServer{}
	g := &Guard{Next: server}
	for range 2 * maxServices {
		sendThroughGuard(g, http.MethodPost, servicesPath, `{}`)
	}
	if server.storedWrites != maxServices {
		t.Errorf("%d Services were stored, want %d", server.storedWrites, maxServices)
	}
}

// classWebhookServer is a fake API server whose admission webhook gives every Service a cloud provider's loadBalancerClass.
type classWebhookServer struct {
	echoServer
	rejectsDryRuns bool
}

func (w *classWebhookServer) RoundTrip(r *http.Request) (*http.Response, error) {
	body := `{"spec":{"type":"LoadBalancer","loadBalancerClass":"service.k8s.aws/nlb"}}`
	if w.rejectsDryRuns && r.URL.Query().Has("dryRun") {
		body = "invalid"
	}
	return w.echoServer.RoundTrip(withBody(r, []byte(body)))
}

func TestGuardStoresNothingForAProvider(t *testing.T) {
	for _, c := range []struct {
		method, body   string
		rejectsDryRuns bool
	}{
		{"POST", `{"spec":{"type":"LoadBalancer"}}`, true},
		{"POST", `{"spec":{"type":"LoadBalancer","loadBalancerClass":""}}`, false},
		{"POST", `{"spec":{"type":"LoadBalancer","loadBalancerClass":""}}`, true},
		{"POST", `{"spec":{"type":"LoadBalancer","loadBalancerClass":"service-conformance/none"}}`, false},
		{"PATCH", `{"spec":{"loadBalancerClass":null}}`, false},
		{"PATCH", `{"spec":{"loadBalancerClass":null}}`, true},
		{"PATCH", `[{"op":"add","path":"/spec/type","value":"LoadBalancer"}]`, false},
	} {
		for _, disposable := range []bool{false, true} {
			server := &classWebhookServer{rejectsDryRuns: c.rejectsDryRuns}
			reason := sendThroughGuard(&Guard{Next: server, DryRun: true, Disposable: disposable}, c.method, servicesPath, c.body)
			if server.storedWrites > 0 || !c.rejectsDryRuns && reason != LoadBalancer {
				t.Errorf("%+v, disposable %t: %d writes, blocked for %q", c, disposable, server.storedWrites, reason)
			}
		}
	}
}

// downgradingServer is a fake API server that turns every request into a single-stack Service with the given external IPs.
type downgradingServer struct {
	echoServer
	externalIPs string
}

func (d *downgradingServer) RoundTrip(r *http.Request) (*http.Response, error) {
	return d.echoServer.RoundTrip(withBody(r, []byte(`{"spec":{"ipFamilies":["IPv4"],"externalIPs":[`+d.externalIPs+`]}}`)))
}

func TestGuardLeavesNoExternalIPWithoutItsFamily(t *testing.T) {
	for method, body := range map[string]string{
		"PATCH": `{"spec":{"ipFamilyPolicy":"SingleStack"}}`,
		"PUT":   `{"spec":{"ipFamilyPolicy":"SingleStack","ipFamilies":["IPv4","IPv6"],"externalIPs":["2001:db8::1"]}}`,
	} {
		for externalIPs, want := range map[string]int{`"2001:db8::1"`: 0, `"192.0.2.1"`: 1} {
			server := &downgradingServer{externalIPs: externalIPs}
			reason := sendThroughGuard(&Guard{Next: server, DryRun: true}, method, servicesPath+"/a", body)
			if server.storedWrites != want {
				t.Errorf("%s that leaves %s: %d writes, blocked for %q", method, externalIPs, server.storedWrites, reason)
			}
		}
	}
}
