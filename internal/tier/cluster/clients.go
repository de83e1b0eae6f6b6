package cluster

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
)

type clientPodCounter struct {
	mu     sync.Mutex
	byNode map[string]int
}

func (c *clientPodCounter) next(node string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byNode == nil {
		c.byNode = map[string]int{}
	}
	c.byNode[node]++
	return c.byNode[node]
}

func clientPod(node string, number int, ports []candidate.PodPort) candidate.Pod {
	return candidate.Pod{PodName: candidate.PodName{Name: fmt.Sprintf("%s-client-%d", shortNodeName(node), number)}, Node: node, Ports: ports}
}

// LendPod implements candidate.DataPlane. It returns a client pod that checks share: the nth call for a node returns the same pod in every check.
// Their traffic stays separate, because each check has its own Services and backends, and the agent in the pod tracks each check's connections
// under a separate ID. The pods are deleted when the run ends.
func (d *dataPlane) LendPod(ctx context.Context, node string, ports []candidate.PodPort) (candidate.Pod, error) {
	client := clientPod(node, d.clientCounts.next(node), ports)
	for {
		if err := ctx.Err(); err != nil {
			return candidate.Pod{}, err
		}
		p, isNew, err := d.cluster.sharedPod(ctx, client)
		if err != nil {
			return candidate.Pod{}, err
		}
		if isNew || p.stillResponds(ctx) {
			return p.Pod, d.pods.AddLent(p.PodName, p)
		}
		if ctx.Err() == nil { // a canceled check must not delete a pod that others use
			d.cluster.discardSharedPod(ctx, p)
		}
	}
}

// stillResponds asks the pod's agent up to livenessAttempts times. One lost or slow request must not delete a pod from which other checks are sending.
func (p *pod) stillResponds(ctx context.Context) bool {
	for range livenessAttempts {
		attempt, cancel := context.WithTimeout(ctx, agentResponseTimeout)
		err := p.agent.Ready(attempt, true)
		cancel()
		if err == nil {
			return true
		}
	}
	return false
}

const (
	agentResponseTimeout = 10 * time.Second
	livenessAttempts     = 3 // the default failureThreshold of a liveness probe
)
