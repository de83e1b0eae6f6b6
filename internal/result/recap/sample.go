package recap

import (
	"net/http"
	"strings"

	"github.com/service-conformance/conformance/internal/result/history"
)

// maxIndividualCreates is the number of creates above which an allocation check is assumed to take a random sample, whose values vary between runs.
const maxIndividualCreates = 8

// IsSample reports whether the check sent concurrent requests, or is an allocation check that created many Services with dynamic addresses.
func IsSample(h history.History, allocation bool) bool {
	created := 0
	for _, e := range h.Requests() {
		if e.Concurrent {
			return true
		}
		isServiceOrSlice := strings.Contains(e.Target, "/services") || strings.Contains(e.Target, "/endpointslices")
		if e.Writes() && isServiceOrSlice && e.Method == http.MethodPost && e.Code == http.StatusCreated {
			created++
		}
	}
	return allocation && created > maxIndividualCreates
}
