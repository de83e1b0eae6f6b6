package recap

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/result/history"
)

// maxIndividualCreates is the number of creates above which an allocation check is assumed to take a random sample, whose values vary between runs.
const maxIndividualCreates = 8

// UsedSettings returns the non-default settings that the check has used in Services and EndpointSlices. The result many is true if the check
// sent concurrent requests, or created a sample of Services with dynamic addresses.
func UsedSettings(h history.History, allocation bool) (settings []string, many bool) {
	found, created := map[string]bool{}, 0
	for _, e := range h.Requests() {
		many = many || e.Concurrent
		if !e.Writes() || !strings.Contains(e.Target, "/services") && !strings.Contains(e.Target, "/endpointslices") {
			continue
		}
		if e.Method == http.MethodPost && e.Code == http.StatusCreated {
			created++
		}
		var body any
		if json.Unmarshal(e.Body, &body) == nil {
			collectSettings("", body, found)
		}
	}
	if found["type=LoadBalancer"] { // a LoadBalancer Service has node ports too
		found["type=NodePort"] = true
	}
	return slices.Sorted(maps.Keys(found)), many || created > maxIndividualCreates && allocation
}

// settingDefaults maps the API fields that select a behavior to their defaults. For a field mapped to "", only its presence is recorded.
var settingDefaults = map[string]string{
	"type": "ClusterIP", "protocol": "TCP", "sessionAffinity": "None", "internalTrafficPolicy": "Cluster", "externalTrafficPolicy": "Cluster",
	"ipFamilyPolicy": "SingleStack", "publishNotReadyAddresses": "false", "allocateLoadBalancerNodePorts": "true", "ready": "true", "terminating": "false",
	"trafficDistribution": "", "externalIPs": "", "loadBalancerSourceRanges": "", "hints": "", "ingress": "",
}

func collectSettings(field string, value any, found map[string]bool) {
	defaultValue, isSetting := settingDefaults[field]
	if isSetting && defaultValue == "" && value != nil {
		found[field] = true
	}
	switch value := value.(type) {
	case map[string]any:
		for name, v := range value {
			if name != "metadata" && name != "selector" {
				collectSettings(name, v, found)
			}
		}
	case []any:
		for _, v := range value {
			collectSettings("", v, found)
		}
	case string, bool:
		if text := fmt.Sprint(value); defaultValue != "" && text != defaultValue {
			found[fmt.Sprintf("%s=%.20s", field, text)] = true
		}
	}
}
