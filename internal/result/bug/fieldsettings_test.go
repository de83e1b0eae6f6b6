package bug

import (
	"testing"

	"github.com/service-conformance/conformance/internal/catalogue/servicefield"
)

const serviceWithEverySetting = `{"spec":{"type":"LoadBalancer","allocateLoadBalancerNodePorts":false,"clusterIP":"None","externalIPs":["192.0.2.1"],
"externalTrafficPolicy":"Local","internalTrafficPolicy":"Local","ipFamilies":["IPv4","IPv6"],"loadBalancerSourceRanges":["192.0.2.0/24"],
"ports":[{"port":80},{"port":81,"protocol":"UDP","appProtocol":"http","targetPort":"web"}],"publishNotReadyAddresses":true,
"sessionAffinity":"ClientIP","sessionAffinityConfig":{"clientIP":{"timeoutSeconds":5}},"trafficDistribution":"PreferClose"},
"status":{"loadBalancer":{"ingress":[{"ipMode":"VIP"},{"ipMode":"Proxy"}]}}}`

// Users' files contain these spellings.
func TestSettingsOfAService(t *testing.T) {
	for body, want := range map[string]Set{
		serviceWithEverySetting: SetOf("allocateLoadBalancerNodePorts=false", "appProtocol=set", "clusterIP=None", "dualStack=true",
			"externalIPs=set", "externalTrafficPolicy=Local", "internalTrafficPolicy=Local", "ipMode=Proxy", "loadBalancerSourceRanges=set",
			"ports=several", "publishNotReadyAddresses=true", "sessionAffinity=ClientIP", "targetPort=name", "timeoutSeconds=set",
			"trafficDistribution=set", "type=LoadBalancer"),
		`{"spec":{"type":"ClusterIP","clusterIP":"10.0.0.1","ipFamilies":["IPv6"],"ports":[{"port":80,"targetPort":8080}],
		"allocateLoadBalancerNodePorts":true,"sessionAffinityConfig":{"clientIP":{"timeoutSeconds":10800}}}}`: "",
	} {
		if got := SettingsOf(servicefield.Decode([]byte(body))[0]); got != Settings(want) {
			t.Errorf("%s has the settings %q, want %q", body, got, want)
		}
	}
}
