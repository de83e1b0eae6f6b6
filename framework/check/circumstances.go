package check

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
)

// noteCircumstances adds to the failures of a check what tells them from failures with another cause.
func (r *running) noteCircumstances(failures []Outcome) {
	if r.cp == nil {
		return
	}
	settings, many := r.cp.journal.settings()
	for i := range failures {
		failures[i].Settings, failures[i].Varies = settings, many || r.declared.Traffic || r.cp.drew.Load()
	}
}

// fewCreates is the most Services that a check creates for their own sake. More than that are a sample.
const fewCreates = 8

// settings returns the switches that the check has set in Services and EndpointSlices. many says that it sent concurrent
// requests, or created a sample of Services with dynamic addresses.
func (j *journal) settings() (settings []string, many bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	found, created := map[string]bool{}, 0
	for _, e := range j.entries {
		if many = many || e.concurrent; !e.writes() || !strings.Contains(e.target, "/services") && !strings.Contains(e.target, "/endpointslices") {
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
	if found["type=LoadBalancer"] { // which has node ports too
		found["type=NodePort"] = true
	}
	return slices.Sorted(maps.Keys(found)), many || created > fewCreates && current.declared.Suite == "allocation"
}

// switches are the fields that select a behavior, each with its default. An empty default means that only presence counts.
var switches = map[string]string{
	"type": "ClusterIP", "protocol": "TCP", "sessionAffinity": "None", "internalTrafficPolicy": "Cluster", "externalTrafficPolicy": "Cluster",
	"ipFamilyPolicy": "SingleStack", "publishNotReadyAddresses": "false", "allocateLoadBalancerNodePorts": "true", "ready": "true", "terminating": "false",
	"trafficDistribution": "", "externalIPs": "", "loadBalancerSourceRanges": "", "hints": "", "ingress": "",
}

func collectSettings(field string, value any, found map[string]bool) {
	standard, isSwitch := switches[field]
	if isSwitch && standard == "" && value != nil {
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
		if text := fmt.Sprint(value); standard != "" && text != standard {
			found[fmt.Sprintf("%s=%.20s", field, text)] = true
		}
	}
}
