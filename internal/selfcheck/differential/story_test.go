package differential

import (
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"reflect"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/tier/reference/apiserver"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// startSequenceServer starts a reference API server with the Service CIDRs that sequences need. It is closed when the test ends.
func startSequenceServer(t *testing.T, faults ...string) Server {
	t.Helper()
	set, err := fault.Parse(faults...)
	if err != nil {
		t.Fatal(err)
	}
	s, err := apiserver.New(apiserver.Options{ServiceCIDRs: Ranges(), Faults: set, Seed: 1})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return Server{Client: &http.Client{Transport: s}, URL: s.URL(), Reference: true}
}

// compareSequences sends random sequences to a correct reference and to one with the given faults, and returns the minimized differences.
func compareSequences(t *testing.T, sequences int, faults ...string) []Found {
	t.Helper()
	pair := Pair{Reference: startSequenceServer(t), Real: startSequenceServer(t, faults...)}
	found, err := pair.Search(t.Context(), 3, sequences)
	if err != nil || pair.Requests.Load() < int64(sequences) {
		t.Fatalf("after %d requests: %v", pair.Requests.Load(), err)
	}
	return found
}

func TestASeedAlwaysGivesTheSameSequence(t *testing.T) {
	for seed := range uint64(50) {
		if a, b := RandomStory(rand.New(rand.NewPCG(seed, 0))), RandomStory(rand.New(rand.NewPCG(seed, 0))); !reflect.DeepEqual(a, b) {
			t.Fatalf("seed %d gave\n%v\nand\n%v", seed, a, b)
		}
	}
}

func TestTheReferenceTellsTheSameStories(t *testing.T) {
	for _, f := range compareSequences(t, effort.Samples(200)) {
		data, _ := json.Marshal(f.Story)
		t.Errorf("%s\n%s", f.Difference, data)
	}
}

func TestAnotherStoryIsFoundAndShrunk(t *testing.T) {
	found := compareSequences(t, 160, "conditions-dropped", "cluster-ip-mutable")
	if len(found) == 0 {
		t.Fatal("nothing differs with faults")
	}
	for _, f := range found {
		if len(f.Story.Steps) > 3 {
			data, _ := json.Marshal(f.Story)
			t.Errorf("%s: %s", f.Difference.Class(), data)
		}
	}
}

// TestWhatOthersAreToldIsCompared expects a difference from a server whose only bug is that its watches report every change as ADDED.
func TestWhatOthersAreToldIsCompared(t *testing.T) {
	sequence := Story{Steps: []Request{
		{Request: "POST /api/v1/namespaces/{namespace}/services", Type: jsonType, Body: `{"metadata":{"name":"a"},"spec":{"ports":[{"port":80}]}}`},
		{Request: "DELETE /api/v1/namespaces/{namespace}/services/a"},
		{Request: "GET /api/v1/namespaces/{namespace}/services?resourceVersion={since b}&timeoutSeconds=1&watch=true", Accept: jsonType},
		{Request: "GET /api/v1/namespaces/{namespace}/services", Accept: protobufType},
	}}
	for _, c := range []struct{ fault, want string }{{"", ""}, {"watch-all-added", "events"}} {
		var faults []string
		if c.fault != "" {
			faults = []string{c.fault}
		}
		pair := Pair{Reference: startSequenceServer(t), Real: startSequenceServer(t, faults...)}
		differences, err := pair.Compare(t.Context(), 0, sequence)
		if err != nil {
			t.Fatal(err)
		}
		parts := ""
		for _, d := range differences {
			parts += d.What + " "
		}
		if c.want == "" && parts != "" || !strings.Contains(parts, c.want) {
			t.Errorf("with fault %q: %q differs, want %q", c.fault, parts, c.want)
		}
	}
}
