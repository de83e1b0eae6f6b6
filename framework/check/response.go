package check

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/internal/check/describe"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Response is what the API server says to one request.
type Response struct {
	// Code is the HTTP status code.
	Code int
	// Service is the object in the response, when it is a Service.
	Service *corev1.Service `describe:"body"`
	// Status is the refusal, when there is one.
	Status *metav1.Status `describe:"body"`
	// Warnings are the texts of the Warning headers.
	Warnings []string
	// Header and Body are the raw response.
	Header http.Header
	Body   []byte
	// Request describes the request in one line.
	Request string

	// withheld says that the request was unsafe, and that this is the response to a dry run. The check ends as not tested,
	// unless it expects a rejection.
	withheld bool
}

// Accepted reports whether the request succeeded.
func (a Response) Accepted() bool { return a.Code >= 200 && a.Code < 300 }

// String describes the response in one line, for failure messages.
func (a Response) String() string {
	switch {
	case a.Status != nil && a.Status.Status == metav1.StatusFailure:
		return fmt.Sprintf("%s: %d %s: %s", a.Request, a.Code, a.Status.Reason, a.Status.Message)
	case a.Service != nil:
		s := a.Service.Spec
		return fmt.Sprintf("%s: %d, type %s, clusterIPs %v", a.Request, a.Code, s.Type, s.ClusterIPs)
	}
	return fmt.Sprintf("%s: %d", a.Request, a.Code)
}

// message is that of a refusal.
func (a Response) message() string {
	if a.Status == nil {
		return ""
	}
	return a.Status.Message
}

// Fields are the fields that a refusal names as causes.
func (a Response) Fields() []string {
	var fields []string
	if a.Status != nil && a.Status.Details != nil {
		for _, c := range a.Status.Details.Causes {
			fields = append(fields, c.Field)
		}
	}
	return fields
}

// decode sets Service or Status from the body. API servers write the kind first, which saves parsing the body to find it.
func (a *Response) decode() error {
	if rest, ok := bytes.CutPrefix(a.Body, []byte(`{"kind":"`)); ok {
		kind, _, _ := bytes.Cut(rest, []byte(`"`))
		if !bytes.Contains(kind, []byte(`\`)) && a.decodeAs(string(kind)) == nil {
			return nil
		}
		a.Service, a.Status = nil, nil
	}
	var meta metav1.TypeMeta
	if json.Unmarshal(a.Body, &meta) != nil {
		return nil //nolint:nilerr // a body that is not JSON is neither
	}
	return a.decodeAs(meta.Kind)
}

func (a *Response) decodeAs(kind string) (err error) {
	switch kind {
	case "Service":
		a.Service = &corev1.Service{}
		err = json.Unmarshal(a.Body, a.Service)
	case "Status":
		a.Status = &metav1.Status{}
		err = json.Unmarshal(a.Body, a.Status)
	}
	return err
}

// observation describes the status, allocated values and warnings of the response, for a failure message.
func (a Response) observation() verdict.Observation {
	text := fmt.Sprintf("%d %s", a.Code, http.StatusText(a.Code))
	switch {
	case a.Status != nil && !a.Accepted():
		text = fmt.Sprintf("%d %s: %s", a.Code, cmp.Or(string(a.Status.Reason), http.StatusText(a.Code)), a.Status.Message)
	case a.Service != nil:
		if allocated := describeAllocations(&a.Service.Spec); len(allocated) > 0 {
			text += ", with " + strings.Join(allocated, ", ")
		}
	}
	if len(a.Warnings) > 0 {
		text += "; warnings: " + describe.Value(a.Warnings)
	}
	return verdict.Observation{Text: text, Status: a.Code}
}

func describeAllocations(spec *corev1.ServiceSpec) (all []string) {
	if len(spec.ClusterIPs) > 1 {
		all = append(all, "clusterIPs "+describe.Value(spec.ClusterIPs))
	} else if spec.ClusterIP != "" {
		all = append(all, "clusterIP "+spec.ClusterIP)
	}
	for _, p := range spec.Ports[:min(len(spec.Ports), 4)] {
		if p.NodePort != 0 {
			all = append(all, fmt.Sprint("nodePort ", p.NodePort))
		}
	}
	if spec.HealthCheckNodePort != 0 {
		all = append(all, fmt.Sprint("healthCheckNodePort ", spec.HealthCheckNodePort))
	}
	return all
}

// facts describes a wrong response for matching known deviations. field is the field that the server should have rejected, or "" if unknown.
func (a Response) facts(field string) bug.Facts {
	method, target, _ := strings.Cut(a.Request, " ")
	r := cmp.Or(a.recorded(), &history.Request{Method: method, Target: target, Code: a.Code, Response: a.Body})
	f := recap.RequestFacts(r, cmp.Or(field, cmp.Or(a.Fields()...)))
	f.Observed = bug.Status(a.Code)
	if a.Accepted() {
		f.Observed = bug.Accepted
	}
	return f
}

// recorded returns the request that got the response a, or nil if the history of the running check lacks it.
func (a Response) recorded() *history.Request {
	if state.Log() == nil {
		return nil
	}
	return state.Log().History().Find(a.Request, a.Code, a.Body)
}

// warningText takes the text out of a Warning header: code agent "text" (RFC 7234, section 5.5).
func warningText(header string) string {
	for i := range header {
		if header[i] == '"' {
			if text, err := strconv.Unquote(header[i:]); err == nil {
				return text
			}
			return header[i:]
		}
	}
	return header
}
