package candidate

import (
	"fmt"

	"github.com/service-conformance/conformance/internal/util/kubeversion"
)

// binaryVersionKey is the key in Description.Components for the real version of an API server that emulates an older version.
const binaryVersionKey = "emulated by"

// Emulate records the minor version that the API server emulates (--emulated-version). If that is older than
// d.Version, it replaces d.Version, because the emulated version determines the feature gates and the served APIs.
func (d *Description) Emulate(minor int) {
	newer, err := kubeversion.ParseConstraint(fmt.Sprintf(">=1.%d", minor+1))
	if err != nil || minor <= 0 || d.Version == "" || kubeversion.Unreadable(d.Version) || !newer(d.Version) {
		return
	}
	if d.Components == nil {
		d.Components = map[string]string{}
	}
	d.Components[binaryVersionKey], d.Version = d.Version, fmt.Sprintf("v1.%d", minor)
}

// EmulatedBy returns the version of the API server's binary if it only emulates Version, and otherwise "".
func (d *Description) EmulatedBy() string { return d.Components[binaryVersionKey] }
