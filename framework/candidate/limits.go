package candidate

// The most resources that one check uses at a time on a cluster of two nodes. `make budget` verifies the numbers of pods.
const (
	// UsualBackends is the number of a check's own pods on a node, unless it declares more.
	UsualBackends = 2
	// MostBackends is the most pods on a node that a check may declare if a certificate needs it.
	MostBackends = 7
	// MostClients is the number of client pods on a node. All checks share them.
	MostClients = 3
	// ServicesPerNamespace is the ResourceQuota that a check needs. It spreads more Services over several namespaces.
	ServicesPerNamespace = 320
)
