package apiservers

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// lastUnlocked maps a feature gate to the last minor release in which it can be set (pkg/features/kube_features.go).
// A newer server accepts the gate while it emulates that release.
var lastUnlocked = map[string]int{"StrictIPCIDRValidation": 37}

// emulatedMinors is how many minor releases back kube-apiserver can emulate (k8s.io/apiserver, pkg/util/compatibility).
const emulatedMinors = 3

// bitmapAllocatorGate is not in lastUnlocked: once it is locked, no server may use the bitmap beside one that does not.
const bitmapAllocatorGate = "MultiCIDRServiceAllocator"

// GateFlags returns the flags that set feature gates on a kube-apiserver of a minor release that also gets otherFlags.
func GateFlags(minor int, gates map[string]bool, otherFlags []string) (flags []string) {
	emulated := minor
	for _, gate := range slices.Sorted(maps.Keys(gates)) {
		flags = append(flags, fmt.Sprintf("--feature-gates=%s=%t", gate, gates[gate]))
		if last, ok := lastUnlocked[gate]; ok && minor-last <= emulatedMinors {
			emulated = min(emulated, last)
		}
	}
	// kube-apiserver rejects a second --emulated-version.
	if emulated < minor && !slices.ContainsFunc(otherFlags, func(f string) bool { return strings.HasPrefix(f, "--emulated-version") }) {
		flags = append(flags, fmt.Sprintf("--emulated-version=1.%d", emulated))
	}
	return flags
}

// GatesRejected is the error for a kube-apiserver that did not start with the feature gates. The check is then not
// tested, because objects that were stored under the other setting outlive the gate. Only a check that needs a server
// with the bitmap allocator no longer applies.
func GatesRejected(version string, gates map[string]bool) error {
	const text = "kube-apiserver %s does not start with the feature gates %v"
	if _, ok := gates[bitmapAllocatorGate]; ok {
		return candidate.NotBound(text, version, plaintext.Switches(gates))
	}
	return candidate.UnavailableHere("an API server that accepts the feature gates", text, version, plaintext.Switches(gates))
}
