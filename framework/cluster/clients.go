package cluster

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
)

type clientCounts struct {
	mu     sync.Mutex
	byNode map[string]int
}

func (c *clientCounts) next(node string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byNode == nil {
		c.byNode = map[string]int{}
	}
	c.byNode[node]++
	return c.byNode[node]
}

func clientPod(node string, number int, ports []candidate.PodPort) candidate.Pod {
	return candidate.Pod{PodName: candidate.PodName{Name: fmt.Sprintf("%s-client-%d", shortName(node), number)}, Node: node, Ports: ports}
}

// LendPod implements candidate.DataPlane. All leases share their first client on a node, their second, and so on, as
// they share the node itself. Their traffic stays apart because each has its own Services and backends, and the agent
// keeps connections by lease. The pods end with the run.
func (d *dataPlane) LendPod(ctx context.Context, node string, ports []candidate.PodPort) (candidate.Pod, error) {
	client := clientPod(node, d.clients.next(node), ports)
	for {
		if err := ctx.Err(); err != nil {
			return candidate.Pod{}, err
		}
		p, isNew, err := d.cluster.sharedPod(ctx, client)
		if err != nil {
			return candidate.Pod{}, err
		}
		if isNew || p.stillAnswers(ctx) {
			return p.Pod, d.pods.AddLent(p.PodName, p)
		}
		if ctx.Err() == nil { // a canceled check must not delete a pod that others use
			d.cluster.discardShared(ctx, p)
		}
	}
}

func (p *pod) stillAnswers(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	return p.agent.Ready(ctx, true) == nil
}

const answerTimeout = 10 * time.Second
