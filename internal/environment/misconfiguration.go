package environment

import "github.com/service-conformance/conformance/framework/spec"

// Misconfiguration is a service proxy setting that violates a requirement. It explains why a check fails; the check still counts as failed.
type Misconfiguration struct {
	Requirement spec.ID `json:"requirement"`
	// From is the kind of client that is affected, such as "pod", spelled as in a known-deviations file. Empty means all clients.
	From string `json:"from,omitempty"`
	// Explanation names the setting, its effect and the fix.
	Explanation string `json:"explanation"`
}
