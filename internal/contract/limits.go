package contract

// Limits on what one check may use at a time on a two-node cluster.
const (
	// UsualBackends is how many pods a check may start on one node, unless it declares that it needs more.
	UsualBackends = 2
	// MostBackends is the maximum number of pods per node that a check may ask for, if certification requires the check.
	MostBackends = 7
	// MostClients is the number of client pods on a node. All checks share them.
	MostClients = 3
	// ServicesPerNamespace is the Service quota that a namespace must allow. A check that needs more Services uses several namespaces.
	ServicesPerNamespace = 320
)
