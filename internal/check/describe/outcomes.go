// Package describe words what a check expected and observed: values, Gomega matchers and the outcomes of traffic.
package describe

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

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

// Answer describes a DNS response.
func Answer(got candidate.Resolution) string {
	if got.Said != candidate.Found {
		return strings.TrimSuffix(string(got.Said)+": "+got.Reason, ": ")
	}
	var texts []string
	for i, r := range got.Records {
		if i == 8 {
			texts = append(texts, fmt.Sprintf("%d more", len(got.Records)-i))
			break
		}
		texts = append(texts, r.String())
	}
	return strings.Join(texts, ", ")
}

// Client names a client, and tells the addresses of an external one apart.
func Client(c candidate.Client) string {
	if c.Gateway != "" && c.Address > 0 {
		return fmt.Sprintf("%s (address %d)", c, c.Address+1)
	}
	return c.String()
}

// MaxStableRelapses is how many times the cases may pass and then fail again before the failure message calls the result unstable.
const MaxStableRelapses = 3

// maxListedCases limits the failed cases in a message. Reports show a table of the recorded cases instead of the message.
const maxListedCases = 40

// Failure says what an assertion waited for, and for how long. It has a line for each failed case.
func Failure(step string, within time.Duration, relapses int, failed []string) string {
	heading := fmt.Sprintf("when: %s\nnot met", step)
	if relapses > MaxStableRelapses {
		heading = fmt.Sprintf("after: %s\nthe expected state was reached %d times but never remained stable", step, relapses)
	} else if within > 0 {
		heading = fmt.Sprintf("after: %s\nnot met within %s", step, within)
	}
	if more := len(failed) - maxListedCases; more > 0 {
		failed = append(failed[:maxListedCases], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(append([]string{heading}, failed...), "\n")
}
