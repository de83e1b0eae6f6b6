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

// Seen is what shots met, as both sides can say it: "backend-2, which sees the client", "refused", "dropped".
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

// answered counts what are answers of backends.
func (s Seen) answered() (n int) {
	for what := range s {
		if strings.HasPrefix(what, backendPrefix) {
			n++
		}
	}
	return n
}

const backendPrefix = "backend-"

// noAddress is what a probe sees whose address does not exist.
const noAddress = "no such address"

// observe sends the probes, so many shots of each, and returns what they met.
func observe(ctx context.Context, p pair.Placed, probes []scenario.Probe, shots int) ([]Seen, error) {
	seen := make([]Seen, len(probes))
	var sent []candidate.Probe
	var of []int
	for i := range probes {
		seen[i] = Seen{}
		one, exists := p.Probe(probes[i])
		if !exists {
			seen[i][noAddress] = true
			continue
		}
		if one.Count = shots; one.Path != "" {
			one.Count = 1
		}
		sent, of = append(sent, one), append(of, i)
	}
	outcomes, err := p.Plane.Send(ctx, sent)
	if err != nil {
		return nil, err
	}
	for k, all := range outcomes {
		own := p.AddressOf(sent[k].From, p.Family(probes[of[k]].Family))
		for _, o := range all {
			if o.Result == candidate.Broken {
				return nil, fmt.Errorf("%s: %s: the prober failed: %s", p.Name, probes[of[k]], o.Error)
			}
			seen[of[k]][said(p.Backends, &o, own)] = true
		}
	}
	return seen, nil
}

// said is an outcome in the words of both sides.
func said(backends []candidate.Pod, o *candidate.Outcome, own netip.Addr) string {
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
	said := fmt.Sprintf("%s%d", backendPrefix, number)
	if o.PodPort != firstBackendPort {
		said += fmt.Sprintf(":%d", o.PodPort)
	}
	if own.IsValid() && own != o.Source.Addr().Unmap() {
		said += " (another client address)"
	}
	return said
}

var backendNumber = regexp.MustCompile(backendPrefix + `\d+`)

// kindOf is what was seen, without saying which backends.
func kindOf(seen string) string {
	var kinds []string
	for what := range strings.SplitSeq(seen, ", ") {
		if what = backendNumber.ReplaceAllString(what, "a backend"); !slices.Contains(kinds, what) {
			kinds = append(kinds, what)
		}
	}
	slices.Sort(kinds)
	return strings.Join(kinds, ", ")
}
