package routing

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// echoedRequest is a backend's description of the HTTP request that it received.
type echoedRequest struct {
	Request string `json:"request"`
	Pod     string `json:"pod"`
	Port    int    `json:"port"`
}

// isEndpointUnreachable reports whether the response says that the API server could not reach the endpoint, for example because of a
// firewall. "Connection refused" does not count, because it shows that the host was reached.
func isEndpointUnreachable(a check.Response) bool {
	return a.Status != nil && strings.Contains(a.Status.Message, "error trying to reach service") && !strings.Contains(a.Status.Message, "connection refused")
}

var _ = ginkgo.Describe("the proxy subresource of a Service with endpoints", func() {
	check.It(spec.ProxySubresourceForwards, "forwards a request for the proxy subresource to the Service port that its URL selects by name or number",
		func(ctx context.Context, net *check.Network) {
			const web, admin = check.BackendPort, check.BackendPort + 1
			pod := net.Start(ctx, candidate.Pod{Node: net.Node(0), Labels: map[string]string{"app": "app"}, Ports: []candidate.PodPort{
				{Protocol: corev1.ProtocolTCP, Number: web}, {Protocol: corev1.ProtocolTCP, Number: admin},
			}})
			one := net.Expose(ctx, check.Service("one", kit.Selecting("app"), check.WithPorts(check.Port("", corev1.ProtocolTCP, 80, web))))
			two := net.Expose(ctx, check.Service("two", kit.Selecting("app"), check.WithPorts(
				check.Port("web", corev1.ProtocolTCP, 80, web), check.Port("admin", corev1.ProtocolTCP, 81, admin))))
			kit.ExpectListed(ctx, net, one, "a Service with an unnamed port is created", pod)
			kit.ExpectListed(ctx, net, two, "a Service with two ports is created", pod)
			const target = "/some/path?key=value"
			var unreachable *check.Response
			kit.Converge(ctx, net, "the API server learns of the endpoints", func(g Gomega) {
				for _, c := range []struct {
					name string
					port int
				}{{"one", web}, {"one:80", web}, {"two:web", web}, {"two:admin", admin}, {"two:81", admin}, {"http:two:admin", admin}} {
					a := net.Do(ctx, http.MethodGet, net.Path(c.name)+"/proxy/some/path", "", nil, check.Query("key", "value"))
					if isEndpointUnreachable(a) {
						unreachable = &a
						return
					}
					g.Expect(check.StatusCode(a)).To(Equal(http.StatusOK), "%s", a)
					var got echoedRequest
					g.Expect(json.Unmarshal(a.Body, &got)).To(Succeed(), "%s: %.200q", a, a.Body)
					g.Expect(got, check.As("what the backend received through the proxy subresource").Got(a)).To(Equal(echoedRequest{Request: target, Pod: pod.Name, Port: c.port}), "%s", a)
				}
			})
			if unreachable != nil {
				check.LeaveUnjudged("a control plane that can reach TCP ports 8080 and 8081 of pods", "the API server cannot reach the pod: %s", unreachable)
			}
		})
})
