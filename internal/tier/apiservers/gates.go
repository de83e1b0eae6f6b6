package apiservers

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// lastMinorWithUnlockedGate maps a feature gate to the last minor release in which it can be set (pkg/features/kube_features.go).
// A newer server accepts the gate while it emulates that release.
var lastMinorWithUnlockedGate = map[string]int{"StrictIPCIDRValidation": 37}

// maxEmulatedMinorsBack is how many minor releases back kube-apiserver can emulate (k8s.io/apiserver, pkg/util/compatibility).
const maxEmulatedMinorsBack = 3

// bitmapAllocatorGate is the feature gate that selects the old bitmap allocator for cluster IPs when it is off. It is left out of lastMinorWithUnlockedGate on
// purpose, so that it is never unlocked with --emulated-version. That would run the old allocator beside a server that has only the new one, which is unsafe.
const bitmapAllocatorGate = "MultiCIDRServiceAllocator"

// GateFlags returns the flags that set the given feature gates on kube-apiserver 1.<minor>. otherFlags are the server's remaining flags.
func GateFlags(minor int, gates map[string]bool, otherFlags []string) (flags []string) {
	emulated := minor
	for _, gate := range slices.Sorted(maps.Keys(gates)) {
		flags = append(flags, fmt.Sprintf("--feature-gates=%s=%t", gate, gates[gate]))
		if last, ok := lastMinorWithUnlockedGate[gate]; ok && minor-last <= maxEmulatedMinorsBack {
			emulated = min(emulated, last)
		}
	}
	// Leave --emulated-version out if the other flags already set it, because kube-apiserver rejects a duplicate.
	if emulated < minor && !slices.ContainsFunc(otherFlags, func(f string) bool { return strings.HasPrefix(f, "--emulated-version") }) {
		flags = append(flags, fmt.Sprintf("--emulated-version=1.%d", emulated))
	}
	return flags
}

// GatesRejected returns the error for a kube-apiserver that refused to start with the given feature gates. The error marks the check
// as not tested rather than not applicable, because a cluster may still hold objects that were stored before the gate was locked.
// Only a check that needs the old bitmap allocator is marked as not applicable.
func GatesRejected(version string, gates map[string]bool) error {
	const text = "kube-apiserver %s does not start with the feature gates %v"
	if _, ok := gates[bitmapAllocatorGate]; ok {
		return candidate.NotBound(text, version, plaintext.Switches(gates))
	}
	return candidate.UnavailableHere("an API server that accepts the feature gates", text, version, plaintext.Switches(gates))
}
