package reproducer

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/result/transcript"
)

// maxExtraCreates bounds how often a script repeats a create whose result depends on the server's random choice.
const maxExtraCreates = 16

// repeatRejectedAllocation appends copies of the last step, if that is a create for which the server failed to choose an address or a node port.
// Such a failure may depend on the value that the server tries first. The copies use at most half of the room that the reference has left.
func (p *plan) repeatRejectedAllocation(ctx context.Context, version string) error {
	last := p.steps[len(p.steps)-1]
	if !p.isRejectedDynamicCreate(last) {
		return nil
	}
	collection, name, _ := strings.CutLast(last.objectPath, "/")
	copies := make([]*step, 2*maxExtraCreates)
	for i := range copies {
		again, other := *last, fmt.Sprint("again-", i+1)
		again.objectPath = collection + "/" + other
		again.body = template(strings.Replace(string(last.body), `"name":"`+name+`"`, `"name":"`+other+`"`, 1))
		copies[i] = &again
	}
	correct, err := p.replay(ctx, slices.Concat(p.steps, copies), p.cidrs, version, 1)
	if err != nil {
		return err
	}
	room := 0
	for room < len(copies) && correct.responses[copies[room]] != nil && correct.responses[copies[room]].Accepted() {
		room++
	}
	p.steps = append(p.steps, copies[:room/2]...)
	return nil
}

// isRejectedDynamicCreate reports whether s failed to create a Service that requests no value, in ranges that the script has to itself.
func (p *plan) isRejectedDynamicCreate(s *step) bool {
	addresses, ports := p.literalAddressesAndPorts(s)
	return p.clusterRequirement == transcript.EmptyRanges && s.Request.Method == http.MethodPost && s.Request.Writes() &&
		strings.Contains(s.objectPath, "/services/") && !s.recordedResponse.Accepted() && len(addresses)+len(ports) == 0
}
