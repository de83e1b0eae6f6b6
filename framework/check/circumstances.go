package check

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/result"
)

// noteFailureSettings adds the Service settings that the check used to each failure, so that failures with different causes can be told apart.
func (r *running) noteFailureSettings(failures []result.Outcome) {
	if r.cp == nil {
		return
	}
	settings, many := r.cp.journal.usedSettings()
	for i := range failures {
		failures[i].Settings, failures[i].Varies = settings, many || r.declared.Traffic || r.cp.drew.Load()
	}
}

// maxIndividualCreates is the number of creates above which an allocation check is assumed to take a random sample, whose values vary between runs.
const maxIndividualCreates = 8

// usedSettings returns the non-default settings that the check has used in Services and EndpointSlices. The result many is true if the check
// sent concurrent requests, or created a sample of Services with dynamic addresses.
func (j *journal) usedSettings() (settings []string, many bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	found, created := map[string]bool{}, 0
	for _, e := range j.entries {
		many = many || e.concurrent
		if !e.writes() || !strings.Contains(e.target, "/services") && !strings.Contains(e.target, "/endpointslices") {
			continue
		}
		if e.method == http.MethodPost && e.code == http.StatusCreated {
			created++
		}
		e.decode()
		var body any
		if json.Unmarshal(e.body, &body) == nil {
			collectSettings("", body, found)
		}
	}
	if found["type=LoadBalancer"] { // a LoadBalancer Service has node ports too
		found["type=NodePort"] = true
	}
	return slices.Sorted(maps.Keys(found)), many || created > maxIndividualCreates && current.declared.Suite == "allocation"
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
