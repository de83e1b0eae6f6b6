package traffic

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/selfcheck/differential/pair"
)

// Seen is the set of distinct results of a probe, such as "backend-2", "refused" or "dropped". Both sides use the same strings.
type Seen map[string]bool

func (s Seen) String() string {
	if len(s) == 0 {
		return "nothing"
	}
	var all []string
	for what := range s {
		all = append(all, what)
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

func (s Seen) countBackendResults() (n int) {
	for what := range s {
		if strings.HasPrefix(what, backendPrefix) {
			n++
		}
	}
	return n
}

const backendPrefix = "backend-"

// noAddressResult is the result of a probe whose destination address does not exist.
const noAddressResult = "no such address"

// sendProbes sends the given number of requests for each probe, and returns each probe's results.
func sendProbes(ctx context.Context, p pair.Placed, probes []scenario.Probe, requests int) ([]Seen, error) {
	seen := make([]Seen, len(probes))
	var sent []candidate.Probe
	var indexes []int
	for i := range probes {
		seen[i] = Seen{}
		probe, exists := p.Probe(probes[i])
		if !exists {
			seen[i][noAddressResult] = true
			continue
		}
		probe.Count = requests
		if probe.Path != "" {
			probe.Count = 1
		}
		sent, indexes = append(sent, probe), append(indexes, i)
	}
	outcomes, err := p.Plane.Send(ctx, sent)
	if err != nil {
		return nil, err
	}
	for k, all := range outcomes {
		clientIP := p.AddressOf(sent[k].From, p.Family(probes[indexes[k]].Family))
		for _, o := range all {
			if o.Result == candidate.Broken {
				return nil, fmt.Errorf("%s: %s: the prober failed: %s", p.Name, probes[indexes[k]], o.Error)
			}
			seen[indexes[k]][describeOutcome(p.Backends, &o, clientIP)] = true
		}
	}
	return seen, nil
}

// describeOutcome formats an outcome as an element of Seen. clientIP, if valid, is used to detect source NAT.
func describeOutcome(backends []candidate.Pod, o *candidate.Outcome, clientIP netip.Addr) string {
	switch {
	case o.HTTP != nil:
		var health struct {
			LocalEndpoints *int `json:"localEndpoints"`
		}
		if json.Unmarshal([]byte(o.HTTP.Body), &health) != nil || health.LocalEndpoints == nil {
			return fmt.Sprintf("HTTP %d", o.HTTP.Code)
		}
		return fmt.Sprintf("HTTP %d, %d local endpoints", o.HTTP.Code, *health.LocalEndpoints)
	case o.Stranger:
		return "a stranger"
	case o.Result != candidate.Answered:
		return string(o.Result)
	}
	number := slices.IndexFunc(backends, func(p candidate.Pod) bool { return p.PodName == o.Pod })
	if number < 0 {
		return "another pod"
	}
	text := fmt.Sprintf("%s%d", backendPrefix, number)
	if o.PodPort != firstBackendPort {
		text += fmt.Sprintf(":%d", o.PodPort)
	}
	if clientIP.IsValid() && clientIP != o.Source.Addr().Unmap() {
		text += " (another client address)"
	}
	return text
}

var backendNamePattern = regexp.MustCompile(backendPrefix + `\d+`)

// maskBackendNumbers replaces each "backend-N" in the output of Seen.String with "a backend", so that similar differences group together.
func maskBackendNumbers(seen string) string {
	var kinds []string
	for what := range strings.SplitSeq(seen, ", ") {
		what = backendNamePattern.ReplaceAllString(what, "a backend")
		if !slices.Contains(kinds, what) {
			kinds = append(kinds, what)
		}
	}
	slices.Sort(kinds)
	return strings.Join(kinds, ", ")
}
