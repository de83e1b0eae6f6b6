package recap

import (
	"net/http"
	"strings"

	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/history"
)

// maxIndividualCreates is the number of creates above which an allocation check is assumed to take a random sample, whose values vary between runs.
const maxIndividualCreates = 8

// UsedSettings returns the non-default settings that the check has used in Services and EndpointSlices. The result many is true if the check
// sent concurrent requests, or created a sample of Services with dynamic addresses.
func UsedSettings(h history.History, allocation bool) (settings []string, many bool) {
	var used bug.Settings
	created := 0
	for _, e := range h.Requests() {
		many = many || e.Concurrent
		if !e.Writes() || !strings.Contains(e.Target, "/services") && !strings.Contains(e.Target, "/endpointslices") {
			continue
		}
		if e.Method == http.MethodPost && e.Code == http.StatusCreated {
			created++
		}
		used.AddWrite(e.Body)
	}
	return used.Used(), many || created > maxIndividualCreates && allocation
}
