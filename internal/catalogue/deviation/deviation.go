// Package deviation describes the known deviations that the catalogue lists for a requirement.
package deviation

// Deviation is a place where a known implementation is documented or was observed to differ from a requirement.
type Deviation struct {
	// Implementation that deviates, for example "kubernetes" or "kube-proxy ipvs".
	Implementation string `json:"implementation"`
	// Versions is a version constraint such as ">=1.33" or ">=1.31 <1.36"; empty means every supported version.
	Versions string `json:"versions,omitempty"`
	// Class says why the implementation deviates. Every built-in deviation has one.
	Class Class `json:"class,omitempty"`
	// Behavior says what is done instead.
	Behavior string `json:"behavior"`
	// Source is where the cause stands (file:line of a version, issue, KEP).
	Source string `json:"source,omitempty"`
	// WaitsFor says what is expected to end the deviation; empty unless it is a bug in the latest release that a check shows.
	WaitsFor string `json:"waitsFor,omitempty"`
	// Expires is the day (YYYY-MM-DD) on which maintainers should review the deviation; empty means never. It does not affect verdicts.
	Expires string `json:"expires,omitempty"`
}

// Class says why an implementation deviates from a requirement.
type Class string

// The classes. Only a bug waits for a fix.
const (
	Bug          Class = "bug"          // a bug against documented behavior
	Intended     Class = "intended"     // done on purpose, or a known trade-off
	Undocumented Class = "undocumented" // no document promises what the check asks
)

// Classes lists every class, for validation.
var Classes = []Class{Bug, Intended, Undocumented}
