// Package describe words what a check expected and observed: values, Gomega matchers and the outcomes of traffic.
package describe

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
)

// maxShownBodyLength is the longest HTTP response body that a failure message shows.
const maxShownBodyLength = 200

// HTTP describes the answer to an HTTP request, such as a health check.
func HTTP(a *candidate.HTTPAnswer) string {
	text := fmt.Sprintf("HTTP %d", a.Code)
	if weight := http.Header(a.Header).Get("X-Load-Balancing-Endpoint-Weight"); weight != "" {
		text += ", weight " + weight
	}
	if body := strings.Join(strings.Fields(a.Body), " "); body != "" && len(body) <= maxShownBodyLength {
		text += ", " + body
	}
	return text
}

// Outcomes summarizes outcomes: "12× by a-1 on 8080, seen from 10.0.0.1, 3× dropped".
func Outcomes(outcomes []candidate.Outcome) string {
	count := map[string]int{}
	var order []string
	for _, o := range outcomes {
		text := Outcome(o)
		count[text]++
		if count[text] == 1 {
			order = append(order, text)
		}
	}
	slices.SortStableFunc(order, func(a, b string) int { return count[b] - count[a] })
	var parts []string
	for i, text := range order {
		if i == 6 {
			parts = append(parts, fmt.Sprintf("%d more outcomes", len(order)-i))
			break
		}
		parts = append(parts, fmt.Sprintf("%d× %s", count[text], text))
	}
	if len(parts) == 0 {
		return "nothing sent"
	}
	return strings.Join(parts, ", ")
}

// Outcome describes what became of one request.
func Outcome(o candidate.Outcome) string {
	switch {
	case o.HTTP != nil && o.Pod.Name == "":
		return HTTP(o.HTTP)
	case IsFromUnexpectedResponder(o) && o.Result == candidate.Answered:
		return "answered by an unexpected responder"
	case IsFromUnexpectedResponder(o):
		return "accepted by an unexpected responder, then " + string(o.Result)
	case o.Mishap != "":
		return fmt.Sprintf("by %s, then %s", o.Pod.Name, o.Mishap)
	case o.Result == candidate.Answered:
		return fmt.Sprintf("by %s on %d, seen from %s", o.Pod.Name, o.PodPort, o.Source.Addr())
	}
	return string(o.Result)
}

// IsFromUnexpectedResponder reports whether something other than a test pod answered a request or accepted its connection.
func IsFromUnexpectedResponder(o candidate.Outcome) bool {
	return o.Stranger || o.Result == candidate.Answered && o.Pod.Name == ""
}
