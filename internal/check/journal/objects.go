package journal

import (
	"net/http"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

// PodAction is something that a check did to a pod.
type PodAction struct {
	Action transcript.Action
	Pod    candidate.Pod
}

// WithClusterModel calls f with a model of the check's Services and endpoints, after applying all changes recorded so far.
func (j *Journal) WithClusterModel(f func(*recap.Cluster)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.cluster == nil {
		j.cluster = recap.NewCluster()
	}
	for _, e := range j.changes {
		if e.Pod != nil {
			j.cluster.FollowPod(e.Pod.Action, e.Pod.Pod)
		} else {
			j.cluster.Follow(e.toRecapRequest())
		}
	}
	j.changes = nil
	f(j.cluster)
}

// follow queues a pod action, write or Service read of a traffic check for WithClusterModel to apply later. The caller holds j.mu.
func (j *Journal) follow(e *Entry) {
	if j.Traffic && (e.Pod != nil || e.Code/100 == 2 && (e.writes() || e.Method == http.MethodGet && strings.Contains(e.Target, "/services/"))) {
		j.changes = append(j.changes, e)
		j.record(e)
	}
}

func (j *Journal) record(e *Entry) {
	if e.Pod != nil {
		j.Recording.ChangedPod(e.Pod.Action, e.Pod.Pod)
	} else if e.writes() && !e.createsNamespace() {
		j.Recording.Wrote(func() transcript.Step {
			e.Decode()
			return e.toTranscriptStep(false)
		})
	}
}

// SetNodes notes the nodes that exist when an assertion on traffic fails.
func (j *Journal) SetNodes(nodes []candidate.Node) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.nodes = nodes
}

func (e *Entry) toRecapRequest() recap.Request {
	e.Decode()
	return recap.Request{
		Method: e.Method, Target: e.Target, ContentType: e.ContentType, Body: e.Body, Response: e.response, Code: e.Code, Concurrent: e.concurrent, Action: e.Action,
	}
}

// KeepOnlyPods forgets all entries but those of pods, which the next history of a search reuses.
func (j *Journal) KeepOnlyPods() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.entries = slices.DeleteFunc(j.entries, func(e *Entry) bool { return e.Pod == nil })
	j.cluster, j.changes, j.rejected, j.obstacle, j.trimmed = nil, slices.Clone(j.entries), nil, "", false
}
