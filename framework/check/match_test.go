package check

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/internal/result/gomegatext"
)

func TestOnlyAServerErrorAboutThePortRejectsANodePort(t *testing.T) {
	for _, c := range []struct {
		code    int
		message string
		want    bool
	}{
		{422, "provided value is already allocated", true},
		{500, "duplicate nodePort: {TCP 30001}", true},
		{500, "Internal error occurred: failed to allocate requested HealthCheck NodePort 80: not in the valid range", true},
		{500, "port 30001 is taken", true},
		{500, "Internal error occurred: runtime error: index out of range", false},
		{500, "transport is closing: unsupported", false},
		{501, "node ports are not implemented", false},
		{200, "port", false},
	} {
		if got, err := BeRefusedNodePort().Match(Response{Code: c.code, Status: &metav1.Status{Message: c.message}}); got != c.want || err != nil {
			t.Errorf("%d %q: %t, %v", c.code, c.message, got, err)
		}
	}
	if got, _ := BeRefusedNodePort().Match(Response{Code: 500, Body: []byte("port")}); got {
		t.Error("a 500 without a Status counts as a rejection")
	}
}

func TestTheMessageOfOurOwnMatcherIsNotRewritten(t *testing.T) {
	m, response := BeRefused(), Response{Code: 200}
	_, _ = m.Match(response)
	if got, want := gomegatext.Plain(m.FailureMessage(response)), BeRefused().FailureMessage(nil)+response.String(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
