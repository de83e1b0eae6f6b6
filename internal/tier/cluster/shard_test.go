package cluster

import (
	"testing"

	"github.com/service-conformance/conformance/internal/environment"
)

// The agents of all shards share the nodes' host networks, so their ports must differ.
func TestAgentsOfShardsListenOnOtherPorts(t *testing.T) {
	const firstHostPort, hostPorts = 20000, 9000
	by := map[int]int{}
	for i := 1; i <= 3; i++ {
		c := &Cluster{options: Options{Shard: environment.Shard{Index: i, Of: 3}}}
		c.hostPort.Store(hostPorts - 10) // any starting point will do
		for range 2 * hostPorts {
			port := c.nextHostPort()
			if before := by[port]; before != 0 && before != i {
				t.Fatalf("shards %d and %d have port %d", before, i, port)
			}
			by[port] = i
			if port < firstHostPort || port >= firstHostPort+hostPorts {
				t.Fatalf("port %d is none of those for agents", port)
			}
		}
	}
	if len(by) != hostPorts {
		t.Errorf("the shards have %d of %d ports", len(by), hostPorts)
	}
}
