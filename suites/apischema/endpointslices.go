package apischema

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/util/insist"
)

// endpointSliceCase is a validation test case: the JSON fields of an EndpointSlice, and whether the server must accept them.
type endpointSliceCase struct {
	wantAccepted bool
	fieldsJSON   string
}

func sliceCaseWithAddress(wantAccepted bool, addressType, address string) endpointSliceCase {
	return endpointSliceCase{wantAccepted, fmt.Sprintf(`"addressType":%q,"endpoints":[{"addresses":[%q]}]`, addressType, address)}
}

func sliceCaseWithEndpoints(wantAccepted bool, endpoints string) endpointSliceCase {
	return endpointSliceCase{wantAccepted, `"addressType":"IPv4","endpoints":[` + endpoints + `]`}
}

func sliceCaseWithPorts(wantAccepted bool, ports string) endpointSliceCase {
	return endpointSliceCase{wantAccepted, `"addressType":"IPv4","endpoints":[],"ports":[` + ports + `]`}
}

// joinNumberedEntries returns n distinct, comma-separated entries. The format needs two %d verbs, whose values are valid as IPv4 octets.
func joinNumberedEntries(n int, format string) string {
	entries := make([]string, n)
	for i := range entries {
		entries[i] = fmt.Sprintf(format, i/250, i%250+1)
	}
	return strings.Join(entries, ",")
}

// writeEndpointSlice writes an EndpointSlice that belongs to no Service, so that no proxy uses it.
func writeEndpointSlice(ctx context.Context, cp *check.ControlPlane, method, name, fieldsJSON string) check.Response {
	ginkgo.GinkgoHelper()
	path := "/apis/discovery.k8s.io/v1/namespaces/" + cp.Namespace() + "/endpointslices"
	if method == http.MethodPut {
		path += "/" + name
	}
	body := fmt.Appendf(nil, `{"apiVersion":"discovery.k8s.io/v1","kind":"EndpointSlice","metadata":{"name":%q},%s}`, name, fieldsJSON)
	a := cp.Do(ctx, method, path, "application/json", body)
	if a.Code == http.StatusCreated {
		ginkgo.DeferCleanup(func(ctx context.Context) { // delete the slice, because another check may reuse the namespace
			check.Must(insist.Delete(ctx, cp.Client().DiscoveryV1().EndpointSlices(cp.Namespace()), name, metav1.DeleteOptions{}))
		})
	}
	return a
}

const endpointJSONPrefix = `{"addresses":["198.18.0.1"],`

var sliceValidationRules = []struct {
	requirement spec.ID
	title       string
	cases       []endpointSliceCase
}{
	{spec.APISliceAddressType, "accepts only EndpointSlice addresses that match a valid addressType", []endpointSliceCase{
		sliceCaseWithAddress(true, "IPv4", "198.18.0.1"), sliceCaseWithAddress(true, "IPv6", "2001:db8::1"), sliceCaseWithAddress(true, "FQDN", "a.example.com"),
		sliceCaseWithAddress(false, "", "198.18.0.1"), sliceCaseWithAddress(false, "IP", "198.18.0.1"), sliceCaseWithAddress(false, "IPv4", "2001:db8::1"),
		sliceCaseWithAddress(false, "IPv6", "198.18.0.1"), sliceCaseWithAddress(false, "IPv4", "a.example.com"), sliceCaseWithAddress(false, "IPv4", "198.18.0.0/24"),
	}},
	{spec.APISliceSpecialAddresses, "rejects an EndpointSlice with a loopback or link-local address", []endpointSliceCase{
		sliceCaseWithAddress(true, "IPv4", "198.18.0.1"), sliceCaseWithAddress(false, "IPv4", "127.0.0.1"), sliceCaseWithAddress(false, "IPv4", "127.8.9.10"),
		sliceCaseWithAddress(false, "IPv4", "169.254.0.7"), sliceCaseWithAddress(false, "IPv4", "224.0.0.7"), sliceCaseWithAddress(false, "IPv6", "::1"), sliceCaseWithAddress(false, "IPv6", "fe80::7"),
		sliceCaseWithEndpoints(false, `{"addresses":["198.18.0.1"]},{"addresses":["198.18.0.2","127.0.0.1"]}`),
	}},
	{spec.APISliceEndpoints, "enforces the limits on the endpoints, addresses, hints and hostnames of an EndpointSlice", []endpointSliceCase{
		sliceCaseWithEndpoints(true, joinNumberedEntries(1000, `{"addresses":["198.18.%d.%d"]}`)), sliceCaseWithEndpoints(false, joinNumberedEntries(1001, `{"addresses":["198.18.%d.%d"]}`)),
		sliceCaseWithEndpoints(true, `{"addresses":[`+joinNumberedEntries(100, `"198.18.%d.%d"`)+`]}`), sliceCaseWithEndpoints(false, `{"addresses":[`+joinNumberedEntries(101, `"198.18.%d.%d"`)+`]}`),
		sliceCaseWithEndpoints(false, `{"addresses":[]}`), sliceCaseWithEndpoints(true, endpointJSONPrefix+`"hostname":"0-a"}`),
		sliceCaseWithEndpoints(false, endpointJSONPrefix+`"hostname":"A"}`), sliceCaseWithEndpoints(false, endpointJSONPrefix+`"hostname":"a.b"}`),
		sliceCaseWithEndpoints(true, endpointJSONPrefix+`"hints":{"forZones":[`+joinNumberedEntries(8, `{"name":"z%d-%d"}`)+`]}}`),
		sliceCaseWithEndpoints(false, endpointJSONPrefix+`"hints":{"forZones":[`+joinNumberedEntries(9, `{"name":"z%d-%d"}`)+`]}}`),
	}},
	{spec.APISlicePorts, "validates the names, protocols and appProtocols of an EndpointSlice's ports", []endpointSliceCase{
		sliceCaseWithPorts(true, ""), sliceCaseWithPorts(true, joinNumberedEntries(100, `{"name":"p%d-%d","port":80}`)), sliceCaseWithPorts(true, `{"name":"","port":80},{"name":"a","protocol":"UDP","port":80}`),
		sliceCaseWithPorts(true, `{"name":"`+strings.Repeat("a", 63)+`","appProtocol":"example.com/a","port":80}`), sliceCaseWithPorts(false, `{"name":"`+strings.Repeat("a", 64)+`"}`),
		sliceCaseWithPorts(false, `{"name":"a"},{"name":"a"}`), sliceCaseWithPorts(false, `{"port":80},{"port":81}`), sliceCaseWithPorts(false, `{"name":"A"}`), sliceCaseWithPorts(false, `{"name":"a-"}`),
		sliceCaseWithPorts(false, `{"protocol":"HTTP"}`), sliceCaseWithPorts(false, `{"appProtocol":"a b"}`),
	}},
}

var _ = ginkgo.Describe("an EndpointSlice", func() {
	for _, rule := range sliceValidationRules {
		var hazard check.Option = func(d *check.Declaration) {
			if rule.requirement == spec.APISliceEndpoints {
				d.Hazard = "it stores an EndpointSlice of the maximum size"
			}
		}
		check.It(rule.requirement, rule.title, hazard, func(ctx context.Context, cp *check.ControlPlane) {
			for _, c := range rule.cases {
				want := check.BeRefusedWith(http.StatusUnprocessableEntity, metav1.StatusReasonInvalid)
				if c.wantAccepted {
					want = check.BeAccepted()
				}
				Expect(writeEndpointSlice(ctx, cp, http.MethodPost, cp.Name("slice"), c.fieldsJSON)).To(want, "%.200s", c.fieldsJSON)
			}
		})
	}

	check.It(spec.APISliceAddressType, "defaults the ports of an EndpointSlice and rejects an update of its addressType", check.Also(spec.APISlicePorts), func(ctx context.Context, cp *check.ControlPlane) {
		name := cp.Name("slice")
		a := writeEndpointSlice(ctx, cp, http.MethodPost, name, sliceCaseWithPorts(true, `{"port":80}`).fieldsJSON)
		check.Deciding(func() {
			var stored discoveryv1.EndpointSlice
			Expect(a).To(check.BeAccepted())
			Expect(json.Unmarshal(a.Body, &stored)).To(Succeed())
			Expect(check.Field(&stored, "ports")).To(Equal([]discoveryv1.EndpointPort{{Name: new(""), Protocol: new(corev1.ProtocolTCP), Port: new(int32(80))}}))
		}, spec.APISlicePorts)
		check.Deciding(func() {
			Expect(writeEndpointSlice(ctx, cp, http.MethodPut, name, `"addressType":"IPv6","endpoints":[]`)).To(check.BeRefusedWith(http.StatusUnprocessableEntity, metav1.StatusReasonInvalid))
		}, spec.APISliceAddressType)
	})
})
