// Package quick holds the checks that `run --quick` selects, and the code that
// derives them from measurements. hack/quickchecks writes them to checks.yaml.
package quick

import (
	_ "embed" // for checks.yaml
	"fmt"
	"slices"
	"sync"

	"sigs.k8s.io/yaml"
)

// File is the content of checks.yaml.
type File struct {
	// ServiceCIDR names the cluster of the default matrix that a quick run creates.
	ServiceCIDR string `json:"serviceCIDR"`
	// Checks are the names of the selected checks, sorted.
	Checks []string `json:"checks"`
}

//go:embed checks.yaml
var embedded []byte

var file = sync.OnceValue(func() (f File) {
	if err := yaml.UnmarshalStrict(embedded, &f); err != nil {
		panic(fmt.Sprintf("embedded checks.yaml: %v", err))
	}
	return f
})

// Checks returns the names of the checks of a quick run.
func Checks() []string { return slices.Clone(file().Checks) }

// ServiceCIDR returns the Service CIDRs of the cluster of a quick run, joined by a comma.
func ServiceCIDR() string { return file().ServiceCIDR }

// overlap is how many checks run at once on kind, on average: the sum of their times over the time of the run.
const overlap = 7
