package spec

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/internal/catalogue/deviation"
)

// listedDeviation holds the fields that the catalogue needs from a built-in known deviation (expected failure). Package report reads the rest.
type listedDeviation struct {
	Requirement ID              `json:"requirement"`
	Versions    string          `json:"versions"`
	ProxyMode   string          `json:"proxyMode"`
	Class       deviation.Class `json:"class"`
	Reason      string          `json:"reason"`
	Source      string          `json:"source"`
	WaitsFor    string          `json:"waitsFor"`
	Expires     string          `json:"expires"`
}

// takeListed adds the built-in known deviations from the files dir/IMPLEMENTATION.yaml to their requirements, so that the catalogue need
// not repeat them. Entries that differ only in their check or proxy mode are merged into one deviation.
func (c *Catalogue) takeListed(fsys fs.FS, dir string) error {
	names, err := fs.Glob(fsys, path.Join(dir, "*.yaml"))
	if err != nil {
		return err
	}
	for _, name := range names {
		data, err := fs.ReadFile(fsys, name)
		if err != nil {
			return err
		}
		var list struct {
			Deviations []listedDeviation `json:"deviations"`
		}
		if err := yaml.Unmarshal(data, &list); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		implementation := strings.TrimSuffix(path.Base(name), ".yaml")
		for i, x := range list.Deviations {
			r := c.Get(x.Requirement)
			if r == nil {
				return fmt.Errorf("%s: unknown requirement %q", name, x.Requirement)
			}
			same := func(y listedDeviation) bool { y.ProxyMode = x.ProxyMode; return y == x }
			if slices.ContainsFunc(list.Deviations[:i], same) {
				continue // this entry was already merged into an earlier one
			}
			var modes []string
			for _, y := range list.Deviations[i:] {
				if same(y) && y.ProxyMode != "" && !slices.Contains(modes, y.ProxyMode) {
					modes = append(modes, y.ProxyMode)
				}
			}
			who := strings.TrimSpace(implementation + " " + strings.Join(modes, " and "))
			r.Deviations = append(r.Deviations, deviation.Deviation{
				Implementation: who, Versions: x.Versions, Class: x.Class, Behavior: x.Reason, Source: x.Source, WaitsFor: x.WaitsFor, Expires: x.Expires,
			})
		}
	}
	return nil
}
