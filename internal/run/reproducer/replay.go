package reproducer

import (
	"context"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/tier/reference/apiserver"
)

// userAgent is the User-Agent of a script's requests. It gives their writes the same field manager as the original check's writes.
const userAgent = "service-conformance/reproducer"

// runResponses holds the response to each step of a plan in one run. A step that could not be sent has no response.
type runResponses struct {
	plan      *plan
	responses map[*step]*response
}

// recordedRun returns the responses that the failed check got, as recorded in the report.
func (p *plan) recordedRun() *runResponses {
	r := &runResponses{p, map[*step]*response{}}
	for _, s := range p.steps {
		r.responses[s] = s.recordedResponse
	}
	return r
}

func (r *runResponses) value(v *variable) string {
	if v.step == nil {
		return v.value
	}
	if response := r.responses[v.step]; response != nil {
		return response.textOf(v.path)
	}
	return ""
}

// expand replaces the placeholders in t with their values in this run. complete is false if a variable has no value.
func (r *runResponses) expand(t template) (text string, complete bool) {
	complete = true
	text = r.plan.expand(t, identity, func(v *variable) string {
		value := r.value(v)
		complete = complete && value != ""
		return value
	})
	return text, complete
}

// meetsCondition reports whether a condition holds for the response to a step. known is false if the response or a variable is missing.
func (r *runResponses) meetsCondition(s *step, c transcript.Condition) (holds, known bool) {
	c.Value, known = r.expand(template(c.Value))
	if response := r.responses[s]; response != nil && known {
		return response.meetsCondition(c), true
	}
	return false, false
}

// passesScript reports whether a script with the given steps would exit 0 if it got this run's responses.
func (r *runResponses) passesScript(steps []*step) bool {
	allocated := map[string]bool{}
	for _, s := range steps {
		response := r.responses[s]
		if response == nil || !s.rejection.explains(response) ||
			slices.ContainsFunc(r.plan.valuesThatMustBeFree(s), func(value string) bool { return allocated[value] }) {
			return false
		}
		for path, value := range response.leafValues() {
			if k := kindByField[lastKeyOf(path)]; (k == address || k == nodePort) && s.Request.Writes() {
				allocated[value] = true
			}
		}
		switch {
		case len(s.expectedConditions) > 0:
			met := 0
			for _, c := range s.expectedConditions {
				holds, known := r.meetsCondition(s, c)
				if !known {
					return false
				}
				if holds {
					met++
				}
			}
			if met == 0 || met < len(s.expectedConditions) && !s.anyConditionSuffices {
				return false
			}
		case response.Accepted() != s.recordedResponse.Accepted():
			return s.mayDiverge
		case slices.ContainsFunc(s.bands, func(b band) bool { return !b.contains(response.textOf(b.path)) }):
			return false
		}
	}
	return true
}

// replay sends the steps to a new reference API server without faults. It stops early if a step uses a variable that has no value.
func (p *plan) replay(ctx context.Context, steps []*step, cidrs []netip.Prefix, version string, seed uint64) (*runResponses, error) {
	if _, err := apiserver.MinorVersion(version); err != nil {
		version = ""
	}
	server, err := apiserver.New(apiserver.Options{ServiceCIDRs: cidrs, NodePorts: p.nodePorts, Version: version, Seed: seed})
	if err != nil {
		return nil, noScriptErrorf("the reference cannot imitate the cluster: %v", err)
	}
	if err := server.Start(); err != nil {
		return nil, err
	}
	defer server.Close()
	for _, name := range p.Namespaces {
		create := &transcript.Request{Method: http.MethodPost, Target: "/api/v1/namespaces", ContentType: "application/json", Body: `{"metadata":{"name":"` + name + `"}}`}
		if _, err := send(ctx, server, create); err != nil {
			return nil, err
		}
	}
	r := &runResponses{p, map[*step]*response{}}
	for _, s := range steps {
		request := *s.Request
		var hasTarget, hasBody bool
		request.Target, hasTarget = r.expand(s.target)
		request.Body, hasBody = r.expand(s.body)
		if !hasTarget || !hasBody {
			break
		}
		if r.responses[s], err = send(ctx, server, &request); err != nil {
			return nil, err
		}
	}
	return r, nil
}

func send(ctx context.Context, server *apiserver.Server, q *transcript.Request) (*response, error) {
	request, err := http.NewRequestWithContext(ctx, q.Method, server.URL()+q.Target, strings.NewReader(q.Body))
	if err != nil || strings.Contains(q.Target, "watch=") || strings.Contains(q.Target, "/watch/") {
		return nil, errMalformed
	}
	request.Header.Set("User-Agent", userAgent)
	request.Header.Set("Accept", "application/json")
	if q.Accept != "" {
		request.Header.Set("Accept", q.Accept)
	}
	if q.ContentType != "" {
		request.Header.Set("Content-Type", q.ContentType)
	}
	answer, err := server.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		return nil, err
	}
	return newResponse(transcript.Keep(q, answer.StatusCode, answer.Header, body, true)), nil
}
