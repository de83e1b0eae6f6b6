package apiserver

import (
	"fmt"
	"math"

	"github.com/service-conformance/conformance/internal/tier/reference/variant"
)

var (
	// severalServers is the variant (a conformant alternative behavior) that simulates several API servers with lagging caches.
	severalServers = variant.Register(variant.Variant{
		Name:        "several-api-servers",
		Description: "Each write goes to one of three API servers, whose caches of ServiceCIDRs, IPAddresses and node ports lag.",
		Like:        "a highly available control plane behind a load balancer",
	})
	shortWatchesVariant = variant.Register(variant.Variant{
		Name:        "watches-end",
		Description: "The server ends every watch after one to three events.",
		Like:        "kube-apiserver when a watch times out or falls behind",
	})
	admissionWarningsVariant = variant.Register(variant.Variant{
		Name:        "admission-warnings",
		Description: "Every write of a Service gets a warning about a missing label.",
		Like:        "a ValidatingAdmissionPolicyBinding with the action Warn",
	})
	emulatedVersionVariant = variant.Register(variant.Variant{
		Name:         "emulated-version",
		Description:  "The API server follows the rules of two minor versions before its own.",
		Like:         "kube-apiserver with --emulated-version",
		ChangesRules: true,
	})
)

// EffectiveMinor returns the Kubernetes minor version that the server behaves like. The emulated-version variant lowers it by up to two.
func EffectiveMinor(version string, variants variant.Set) (int, error) {
	minor, err := MinorVersion(version)
	if err == nil && variants.Has(emulatedVersionVariant) {
		minor = max(minor-2, oldestMinor)
	}
	return minor, err
}

// eventsPerWatch returns the number of events after which a new watch ends.
func (s *Server) eventsPerWatch() int {
	if !s.options.Variants.Has(shortWatchesVariant) {
		return math.MaxInt
	}
	return 1 + int((s.options.Seed+s.store.current())%3)
}

// admissionWarnings returns a simulated admission policy warning about obj, if admissionWarningsVariant is enabled.
func (s *Server) admissionWarnings(obj object) []string {
	if !s.options.Variants.Has(admissionWarningsVariant) {
		return nil
	}
	return []string{fmt.Sprintf("[owner] Service %s/%s has no owner in metadata.labels", obj.GetNamespace(), obj.GetName())}
}
