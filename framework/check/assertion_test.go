package check

import (
	"errors"
	"net/http"
	"net/netip"
	"testing"

	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

func TestAFailedAssertionIsRecordedAsDataAndKeepsItsMessage(t *testing.T) {
	svc := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "web"}, Spec: corev1.ServiceSpec{
		Type: "NodePort", ClusterIP: "10.0.0.9", Ports: []corev1.ServicePort{{Port: 80, TargetPort: intstr.FromString("http")}},
	}}
	created := Response{Code: http.StatusCreated, Service: svc, Request: "POST /services"}
	of := func(actual any, subject *Subject) []any { return []any{actual, subject} }
	for _, c := range []struct {
		actual      []any
		matcher     gomega.OmegaMatcher
		description []any
		want        [3]string
	}{
		{of(0, As("clients that moved, of %d", 24)), gomega.Not(gomega.BeZero()), []any{"old"}, [3]string{"clients that moved, of 24", "at least 1", "0"}},
		{of(13, As("addresses").Expected("none").Observed("%d, from %s", 13, "a")), gomega.BeZero(), nil, [3]string{"addresses", "none", "13, from a"}},
		{of(Field(svc, "spec.ports[%d].port", 0)), gomega.Equal(int32(65535)), nil, [3]string{"spec.ports[0].port of Service web", "65535", "80"}},
		{of(Field(svc, "spec.loadBalancerClass")), gomega.HaveValue(gomega.Equal("a")), []any{"after an update"},
			[3]string{"spec.loadBalancerClass of Service web (after an update)", "a", "not set"}},
		{of(Field(svc, "spec.ports")), gomega.HaveLen(gomega.BeNumerically(">", 1)), nil, [3]string{"spec.ports of Service web", "a value that satisfies HaveLen", "1 entry: [{port: 80, targetPort: http}]"}},
		{of(Field(svc, "spec.ports")), gomega.HaveLen(2), nil, [3]string{"spec.ports of Service web", "2 entries", "1 entry: [{port: 80, targetPort: http}]"}},
		{of(Field(svc, "spec")), gomega.Equal(corev1.ServiceSpec{Type: "NodePort", Ports: svc.Spec.Ports}), nil,
			[3]string{"spec of Service web", "clusterIP: not set", "clusterIP: 10.0.0.9"}},
		{[]any{svc}, gomega.And(gomega.HaveField("Name", "web"), gomega.HaveField("Spec.ClusterIP", "None")), nil, [3]string{"spec.clusterIP of Service web", "None", "10.0.0.9"}},
		{[]any{created}, BeInvalid("spec.type"), []any{"type %q", "x"},
			[3]string{`the response (type "x")`, "the request to be rejected with 422 Invalid at spec.type", "201 Created, with clusterIP 10.0.0.9"}},
		{of(StatusCode(created)), gomega.Equal(404), nil, [3]string{"the response", "404 Not Found", "201 Created, with clusterIP 10.0.0.9"}},
		{of(Field(svc, "spec.ports")), gomega.Equal([]corev1.ServicePort{{Port: 81, TargetPort: intstr.FromString("http")}}), nil,
			[3]string{"spec.ports of Service web", "[0].port: 81", "[0].port: 80"}},
		{[]any{map[string]string{"b": "2"}}, gomega.HaveKeyWithValue("b", "3"), nil, [3]string{"", "an entry b: 3", "b: 2"}},
		{[]any{false}, gomega.BeTrue(), []any{"the watch stays open"}, [3]string{"", "the watch stays open", "this was not the case"}},
		{[]any{true}, gomega.BeFalse(), []any{"it was allocated twice"}, [3]string{"", "this does not happen", "it was allocated twice"}},
		{[]any{[]netip.Addr{netip.IPv6Loopback()}}, gomega.ConsistOf("a b", ""), nil, [3]string{"", `["a b", ""] in any order`, "[::1]"}},
		{[]any{errors.New("no route"), nil}, gomega.Succeed(), nil, [3]string{"", "no error", "no route"}},
	} {
		var last *failedAssertion
		var messages []string
		plain := gomega.NewGomega(func(message string, _ ...int) { messages = append(messages, message) })
		plain.Expect(c.actual[0]).To(c.matcher, c.description...)
		(&recordingGomega{plain, &last}).Expect(c.actual[0], c.actual[1:]...).To(c.matcher, c.description...)
		if len(messages) != 2 || messages[0] != messages[1] {
			t.Fatalf("the messages differ: %q", messages)
		}
		recorded := last.toCase("")
		if got := [3]string{recorded.Subject, recorded.Expected.Text, recorded.Observed.Text}; got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
		if _, ok := c.actual[0].(Response); ok && (recorded.Request != created.Request || recorded.Expected.Status != 422 || recorded.Observed.Status != 201) {
			t.Errorf("the case of a response is %+v", recorded)
		}
	}
}

func TestAnErrorBesideTheActualValueStillFails(t *testing.T) {
	var last *failedAssertion
	g := &recordingGomega{gomega.NewGomega(func(string, ...int) {}), &last}
	if g.Expect(1, As("one"), errors.New("no")).To(gomega.Equal(1)) || !g.Expect(1, As("one"), nil).NotTo(gomega.Equal(2)) {
		t.Error("only the assertion with an error must fail")
	}
}

type cyclicNode struct {
	N    int
	Next *cyclicNode
}

type panickingMarshaler struct{}

func (panickingMarshaler) MarshalJSON() ([]byte, error) { panic("no text") }

func TestAValueThatIsHardToPrintStillGivesACase(t *testing.T) {
	a, b := &cyclicNode{N: 1}, &cyclicNode{N: 2}
	a.Next, b.Next = a, b
	for _, actual := range []any{a, panickingMarshaler{}} {
		var last *failedAssertion
		(&recordingGomega{gomega.NewGomega(func(string, ...int) {}), &last}).Expect(actual).To(gomega.Equal(b), "the value")
		if c := last.toCase("a step"); c.Subject != "the value" || c.Observed.Text == "" {
			t.Errorf("the case of a %T is %+v", actual, c)
		}
	}
}
