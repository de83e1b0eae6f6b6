package candidate

import (
	"fmt"

	"github.com/service-conformance/conformance/framework/spec"
)

// emulatingBinary is the key in Description.Components for the real version of an API server that emulates an older version.
const emulatingBinary = "emulated by"

// Emulate records the minor version that the API server emulates (--emulated-version). If that is older than Version, it
// takes its place, because feature gates and served APIs follow it.
func (d *Description) Emulate(minor int) {
	newer, err := spec.ParseVersions(fmt.Sprintf(">=1.%d", minor+1))
	if err != nil || minor <= 0 || d.Version == "" || spec.UnreadableVersion(d.Version) || !newer(d.Version) {
		return
	}
	if d.Components == nil {
		d.Components = map[string]string{}
	}
	d.Components[emulatingBinary], d.Version = d.Version, fmt.Sprintf("v1.%d", minor)
}

// EmulatedBy returns the version of the API server's binary if it only emulates Version, and otherwise "".
func (d *Description) EmulatedBy() string { return d.Components[emulatingBinary] }
