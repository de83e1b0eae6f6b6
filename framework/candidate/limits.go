package candidate

// What one check has at a time on a cluster of two nodes. `make budget` verifies the numbers of pods.
const (
	// UsualBackends is the number of its own pods on a node, unless it declares more.
	UsualBackends = 2
	// MostBackends is what a check of a certificate may declare.
	MostBackends = 7
	// MostClients is the number of its client pods on a node. All checks share them.
	MostClients = 3
	// ServicesPerNamespace is the ResourceQuota that it needs. It spreads more Services over several namespaces.
	ServicesPerNamespace = 320
)
