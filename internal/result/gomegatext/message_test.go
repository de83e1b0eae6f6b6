package gomegatext

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
)

func TestFailuresSayWhatWasExpectedAndObserved(t *testing.T) {
	var got string
	g := gomega.NewGomega(func(message string, _ ...int) { got = Plain(message) })
	five := int32(5)
	for _, c := range []struct {
		expectation func()
		want        string
	}{
		{func() { g.Expect(false).To(gomega.BeTrue(), "the watch goes on until %s", "DELETED") },
			"expected that the watch goes on until DELETED\nobserved that this was false"},
		{func() { g.Expect(true).To(gomega.BeFalse(), "10.96.0.7 was handed out twice") },
			"expected that this does not happen\nobserved that 10.96.0.7 was handed out twice"},
		{func() { g.Expect("10.96.0.1").To(gomega.Equal("10.96.0.2"), "the address") },
			"the address\nexpected 10.96.0.2\nobserved 10.96.0.1"},
		{func() { g.Expect(&five).To(gomega.HaveValue(gomega.Equal(int32(4)))) }, "expected 4\nobserved 5"},
		{func() { g.Expect("").NotTo(gomega.BeEmpty()) }, "expected a value\nobserved nothing"},
		{func() { g.Expect(corev1.ServicePort{}).To(gomega.HaveField("Name", "http"), "spec.ports[0]") }, "spec.ports[0]\nfield Name\nexpected http\nobserved nothing"},
		{func() {
			g.Expect(corev1.ServiceSpec{Type: "NodePort", ClusterIP: "None"}).To(gomega.Equal(corev1.ServiceSpec{Type: "ClusterIP", ClusterIP: "None", Ports: []corev1.ServicePort{{Port: 80}}}))
		}, `expected Ports: [{Port: 80, TargetPort: {Type: 0, IntVal: 0, StrVal: ""}}], Type: "ClusterIP"` + "\n" + `observed Ports: nil, Type: "NodePort"`},
		{func() { g.Expect([]string{"a"}).To(gomega.ContainElement("b")) }, "expected it to contain element matching b\nobserved [\"a\"]"},
		{func() {
			g.Expect(fmt.Errorf("create: %w", errors.New("no route"))).NotTo(gomega.HaveOccurred(), "the Service")
		},
			"the Service\nexpected no error\nobserved create: no route"},
		{func() {
			g.Eventually(context.Background(), func(g gomega.Gomega) { g.Expect(3).To(gomega.Equal(4), "the count") }).
				WithTimeout(time.Millisecond).Should(gomega.Succeed(), "the Service is served within 30s")
		}, "the Service is served within 30s (at gomegatext/message_test.go:40):\nthe count\nexpected 4\nobserved 3"},
		{func() { g.Expect([]string{"a"}).To(gomega.ConsistOf("b", "c")) }, "expected [\"b\", \"c\"] in any order\nobserved [\"a\"]"},
	} {
		c.expectation()
		if got != c.want {
			t.Errorf("got\n%s\nwant\n%s", got, c.want)
		}
	}
	for _, other := range []string{"", "Expected", "Expected\n    a", "Unexpected error:\n    x", "after: a change\nnot met within 30s"} {
		if plain := Plain(other); plain != other {
			t.Errorf("%q became %q", other, plain)
		}
	}
}

func FuzzPlainMessage(f *testing.F) {
	f.Add("a\nExpected\n    <bool>: false\nto be true")
	f.Add("Timed out after 1.2s.\nx\nThe function passed to Eventually failed at /a/b/c.go:1 with:\nExpected\n    <int>: 1\nto equal\n    <int>: 2")
	f.Fuzz(func(t *testing.T, message string) {
		if plain := Plain(message); plain == "" && message != "" && message != "\n" {
			t.Errorf("%q became empty", message)
		}
	})
}
