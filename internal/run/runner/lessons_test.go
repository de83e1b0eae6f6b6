package runner

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/contract/remote"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

type candidateStub struct{ candidate.Candidate }

func (candidateStub) Describe() candidate.Description { return candidate.Description{} }

func TestAWorkerSeesTheLessonsOfAnother(t *testing.T) {
	server, err := remote.Serve(candidateStub{}, settings{lessons: &lessons{}}, func(json.RawMessage) {})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	want := harness.Lessons{
		Triggers: []verdict.Trigger{{Requirement: spec.ProxyEveryWay, Traits: []string{"port.number=443"}, Unanswered: true}},
	}
	for _, add := range []harness.Lessons{want, {}} {
		worker, err := remote.Dial(server.URL())
		if err != nil {
			t.Fatal(err)
		}
		if got := shareThrough(worker)(add); !reflect.DeepEqual(got, want) {
			t.Errorf("after adding %v, the lessons are %v", add, got)
		}
	}
}
