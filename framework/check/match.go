package check

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega/types"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/check/transport"
	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// matcher is a demand on one value: meets decides, wanted says what is demanded.
type matcher struct {
	wanted string
	meets  func(actual any) (bool, string, error) // with the observation for the failure message
	seen   string
	// rejection says that validation must reject the request, and field is the one that it must name.
	rejection bool
	field     string
	// conditions say what meets does in a form that a script can evaluate. Only matchers of responses have them.
	conditions []transcript.Condition
}

// Wanted implements describe.Worded.
func (m *matcher) Wanted() string { return m.wanted }

func (m *matcher) Match(actual any) (ok bool, err error) {
	ok, m.seen, err = m.meets(actual)
	return ok, err
}

func (m *matcher) FailureMessage(actual any) string {
	message := "expected " + m.wanted + "\nobserved " + m.seen
	if a, ok := actual.(Response); ok && a.withheld && m.rejection {
		state.ConfirmFailure()
	}
	noteMismatch(actual, message, m.conditions)
	return message
}

func (m *matcher) NegatedFailureMessage(actual any) string {
	message := "did not expect " + m.wanted + "\nobserved " + m.seen
	if len(m.conditions) == 1 {
		noteMismatch(actual, message, []transcript.Condition{m.conditions[0].Not()})
	}
	return message
}

func is(subject string, value any) transcript.Condition {
	return transcript.Condition{Subject: subject, Operator: transcript.Is, Value: fmt.Sprint(value)}
}

func onResponse(wanted string, meets func(Response) bool, conditions ...transcript.Condition) *matcher {
	return &matcher{wanted: wanted, conditions: conditions, meets: func(actual any) (bool, string, error) {
		a, ok := actual.(Response)
		if !ok {
			return false, "", fmt.Errorf("this matcher expects a check.Response, not a %T", actual)
		}
		return meets(a), a.String(), nil
	}}
}

// BeAccepted demands that the request succeeded.
func BeAccepted() types.GomegaMatcher {
	return onResponse("the request to be accepted", Response.Accepted, transcript.Matching(transcript.Status, "^2"))
}

// BeRefused demands that the server refused the request as the client's fault: a code from 400 to 499 with a Status.
func BeRefused() types.GomegaMatcher {
	return onResponse("the request to be rejected (4xx)", func(a Response) bool {
		return a.Code >= 400 && a.Code < 500 && a.Status != nil
	}, transcript.Matching(transcript.Status, "^4"), is(".kind", "Status"))
}

// BeRefusedWith demands a refusal with exactly this code and reason.
func BeRefusedWith(code int, reason metav1.StatusReason) types.GomegaMatcher {
	return onResponse(fmt.Sprintf("the request to be rejected with %d %s", code, reason), func(a Response) bool {
		return a.Code == code && a.Status != nil && a.Status.Reason == reason
	}, is(transcript.Status, code), is(".reason", reason))
}

// BeInvalid demands a refusal with 422 Invalid that names one of the fields as a cause. "spec.ports" does not stand for
// "spec.ports[0]"; no field at all accepts any cause. A response need not list causes.
func BeInvalid(fields ...string) types.GomegaMatcher {
	wanted := "the request to be rejected with 422 Invalid"
	conditions := []transcript.Condition{is(transcript.Status, "422"), is(".reason", metav1.StatusReasonInvalid)}
	if len(fields) > 0 {
		wanted += " at " + strings.Join(fields, " or ")
		anyField := strings.ReplaceAll(regexp.QuoteMeta(strings.Join(fields, "\n")), "\n", "|")
		conditions = append(conditions, transcript.Matching(".details.causes[*].field", "^$|(^| )("+anyField+")( |$)"))
	}
	m := onResponse(wanted, func(a Response) bool {
		return a.Code == http.StatusUnprocessableEntity && a.Status != nil && a.Status.Reason == metav1.StatusReasonInvalid &&
			(len(fields) == 0 || len(a.Fields()) == 0 || slices.ContainsFunc(a.Fields(), func(f string) bool { return slices.Contains(fields, f) }))
	}, conditions...)
	m.rejection, m.field = true, cmp.Or(fields...)
	return m
}

// BeExhausted demands the response of a server whose range is full: a refusal (4xx or 500 InternalError) that is a Status.
func BeExhausted() types.GomegaMatcher {
	return onResponse("the request to be rejected because the range is full", func(a Response) bool {
		return a.Code >= 400 && a.Code <= 500 && a.Status != nil && a.Status.Status == metav1.StatusFailure
	}, transcript.Matching(transcript.Status, "^(4..|500)$"), is(".status", metav1.StatusFailure))
}

// Warn demands a Warning header that contains the text.
func Warn(text string) types.GomegaMatcher {
	return onResponse(fmt.Sprintf("a warning with %q", text), func(a Response) bool {
		return slices.ContainsFunc(a.Warnings, func(w string) bool { return strings.Contains(w, text) })
	}, transcript.Matching(transcript.Warnings, regexp.QuoteMeta(strings.ReplaceAll(text, `"`, `\"`))))
}

// Band is one of the two parts of a Service range.
type Band string

// The bands.
const (
	Lower Band = "lower (static)"
	Upper Band = "upper (dynamic)"
)

// BeInBand demands that an address (netip.Addr or string) lies in a band of the range.
func BeInBand(band Band, cidr netip.Prefix) types.GomegaMatcher {
	b := BandsOf(cidr)
	from, to, in := b.First, b.StaticLast, b.InStatic
	if band == Upper {
		from, to, in = b.DynamicFirst, b.Last, b.InDynamic
	}
	wanted := fmt.Sprintf("an address in the %s band of %s, %s to %s", band, cidr, from, to)
	return &matcher{wanted: wanted, meets: func(actual any) (bool, string, error) {
		addr, err := address(actual)
		return err == nil && in(addr), fmt.Sprint(actual), nil
	}}
}

// BeInRange demands that an address (netip.Addr or string) is a usable one of the range: neither the network address nor
// an IPv4 broadcast address.
func BeInRange(cidr netip.Prefix) types.GomegaMatcher {
	b := BandsOf(cidr)
	wanted := fmt.Sprintf("a usable address of %s, %s to %s", cidr, b.First, b.Last)
	return &matcher{wanted: wanted, meets: func(actual any) (bool, string, error) {
		addr, err := address(actual)
		return err == nil && b.First.IsValid() && addr.Compare(b.First) >= 0 && addr.Compare(b.Last) <= 0, fmt.Sprint(actual), nil
	}}
}

func address(v any) (netip.Addr, error) {
	if a, ok := v.(netip.Addr); ok {
		return a, nil
	}
	return netip.ParseAddr(fmt.Sprint(v))
}

// Responded returns err, the error from a typed client, unchanged. It aborts the check if err means that the API server did not respond.
func Responded(err error) error {
	ginkgo.GinkgoHelper()
	if err != nil && transport.HasNoResponse(err) {
		Must(err)
	}
	return err
}

// BeRefusedOver is like BeRefused, for invalid requests whose status code a separate requirement tests. It also accepts a 500 whose
// message matches the regexp, because the server has then detected the client's mistake. A crash or an unrelated error does not match.
func BeRefusedOver(mistake *regexp.Regexp) types.GomegaMatcher {
	wanted := fmt.Sprintf("the request to be rejected (4xx, or 500 with a message that matches %s)", mistake)
	return rejectedWithMessageMatcher{onResponse(wanted, func(a Response) bool {
		return a.Status != nil && (a.Code >= 400 && a.Code < 500 || a.Code == http.StatusInternalServerError && mistake.MatchString(a.Status.Message))
	})}
}

// rejectedWithMessageMatcher is the type of BeRefusedOver's matcher. It is distinct so that a failure report can describe it without the regular expression.
type rejectedWithMessageMatcher struct{ types.GomegaMatcher }

// Wanted implements describe.Worded.
func (rejectedWithMessageMatcher) Wanted() string {
	return "the request to be rejected (4xx, or a 500 that names the mistake)"
}

var portMentionPattern = regexp.MustCompile(`(?i)(\b|node)ports?\b`)

// BeRefusedNodePort is like BeRefusedOver, for a nodePort or healthCheckNodePort that is in use or out of range. The requirements
// api-node-port-client-error and api-health-check-node-port-client-error test the status code. kube-apiserver returns 500 for an unavailable
// healthCheckNodePort, and for an update that repeats a nodePort (pkg/registry/core/service/storage/alloc.go, v1.37.1, lines 510, 840 and 875).
func BeRefusedNodePort() types.GomegaMatcher { return BeRefusedOver(portMentionPattern) }

// refineMismatch is the describe.Refiner for the responses and matchers of this package.
func refineMismatch(c *verdict.Case, actual any, m types.GomegaMatcher, want bool) {
	own, ok := m.(*matcher)
	if !ok {
		own = &matcher{}
	}
	if response, ok := actual.(Response); ok {
		c.Observed, c.Facts = response.observation(), response.facts(own.field)
	}
	for _, condition := range own.conditions {
		if want && condition.Subject == transcript.Status && condition.Operator == transcript.Is {
			c.Expected.Status, _ = strconv.Atoi(condition.Value)
		}
	}
}
