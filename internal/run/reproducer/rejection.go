package reproducer

import (
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/util/redact"
)

// This file keeps a script from taking any rejection for a correct response. One for another reason says nothing about the bug.

const causeFields = ".details.causes[*].field"

// rejection is how the reference rejects a request. keys are the keyOfField of the fields that it names.
type rejection struct {
	code int
	keys []string
}

// keyOfField returns the last name of a field's path, in the singular: servers differ on whether they blame spec.clusterIP or spec.clusterIPs[0].
func keyOfField(field string) string {
	if strings.HasSuffix(field, "]") {
		field = field[:max(0, strings.LastIndex(field, "["))]
	}
	if key := strings.TrimSuffix(field[strings.LastIndex(field, ".")+1:], "s"); lettersPattern.MatchString(key) {
		return key
	}
	return ""
}

var lettersPattern = regexp.MustCompile(`^[A-Za-z]+$`)

// learnRejection sets how the correct runs rejected the request of s, if that was accepted in the recording.
func (p *plan) learnRejection(correct []*runResponses, s *step) error {
	if !s.recordedResponse.Accepted() {
		return nil
	}
	var request response
	_ = json.Unmarshal([]byte(s.Request.Body), &request.object) // a body that is not JSON has no fields
	var keys []string
	invalid := 0
	for _, r := range correct {
		answer := r.responses[s]
		if answer == nil || answer.Accepted() {
			continue
		}
		s.rejection = &rejection{code: answer.Code}
		if answer.Code == http.StatusUnprocessableEntity {
			invalid++
		}
		for field := range strings.FieldsSeq(answer.textOf(causeFields)) {
			if strings.Contains(request.textOf("."+field), redact.Placeholder) {
				return noScriptErrorf("a request is invalid because its %s was redacted; run the check again", field)
			}
			keys = append(keys, keyOfField(field))
		}
	}
	if s.Response.Code == http.StatusCreated && invalid == len(correct) && slices.ContainsFunc(p.steps[slices.Index(p.steps, s)+1:], func(later *step) bool {
		return later.objectPath == s.objectPath && (later.Request.Method == http.MethodPut || later.Request.Method == http.MethodPatch)
	}) {
		return noScriptErrorf("a correct server rejects a Service of the check's set-up")
	}
	// A check that names the fields itself may allow more than the reference uses.
	if len(keys) > 0 && !slices.Contains(keys, "") && !slices.ContainsFunc(s.Expected, func(c transcript.Condition) bool { return c.Subject == causeFields }) {
		keys = slices.DeleteFunc(append(keys, keyOfField(p.facts.Field)), func(key string) bool { return key == "" })
		s.rejection.keys = slices.Compact(slices.Sorted(slices.Values(keys)))
	}
	return nil
}

// explains reports whether a response is no rejection for another reason. It is check_reason in library.sh.
func (r *rejection) explains(answer *response) bool {
	if r == nil || answer.Accepted() {
		return true
	}
	if (answer.Code == http.StatusNotFound || answer.Code == http.StatusConflict) && answer.Code != r.code {
		return false
	}
	fields := strings.Fields(answer.textOf(causeFields))
	return len(r.keys) == 0 || len(fields) == 0 || slices.ContainsFunc(fields, func(field string) bool {
		return slices.ContainsFunc(r.keys, func(key string) bool { return strings.EqualFold(key, keyOfField(field)) })
	})
}

func (r *rejection) command() string {
	return strings.Join(append([]string{"check_reason", strconv.Itoa(r.code)}, r.keys...), " ")
}
