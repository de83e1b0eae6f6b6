package check

import (
	"context"
	"maps"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
)

type fixedEnvDataPlane struct {
	candidate.DataPlane
	env []string
}

func (t *fixedEnvDataPlane) Environment(context.Context, candidate.PodName) ([]string, error) {
	return t.env, nil
}

func TestEnvironmentByName(t *testing.T) {
	n := &Network{plane: &fixedEnvDataPlane{env: []string{"EMPTY=", "HOST=10.96.0.1", "URL=tcp://x?a=b"}}}
	want := map[string]string{"EMPTY": "", "HOST": "10.96.0.1", "URL": "tcp://x?a=b"}
	if got := n.Environment(t.Context(), candidate.Pod{}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
