package report

import (
	"errors"
	"slices"
	"strings"
)

// CheckJUnitProperty validates an entry of Selection.JUnitProperties.
func CheckJUnitProperty(text string) error {
	key, _, ok := strings.Cut(text, "=")
	switch {
	case !ok || key == "":
		return errors.New("write it as KEY=VALUE")
	case slices.ContainsFunc(new(Report).properties(), func(p junitProperty) bool { return p.Name == key }):
		return errors.New("the run sets this property itself; choose another key")
	}
	return nil
}

func (r *Report) withUserProperties(all []junitProperty) []junitProperty {
	if r.Selection == nil {
		return all
	}
	for _, text := range r.Selection.JUnitProperties {
		key, value, _ := strings.Cut(printable(text), "=")
		all = append(all, junitProperty{key, value})
	}
	return all
}
