//go:build linux

package main

import (
	"bytes"
	_ "embed"
	"fmt"
	"os"
	"strings"
	"text/template"
)

// maxIdleUtilization is the highest background CPU utilization at which the page still labels a machine "quiet".
const maxIdleUtilization = 0.1

// evidencePath is the documentation page that shows the measurements, between startMarker and endMarker.
const evidencePath = "docs/reference/evidence.md"

const (
	startMarker = "<!-- measurements: written by make measure -->\n"
	endMarker   = "<!-- end of measurements -->\n"
)

// writePage replaces the measurements in the page.
func writePage(f *File) error {
	text, err := renderMeasurements(f)
	if err != nil {
		return err
	}
	old, err := os.ReadFile(evidencePath)
	if err != nil {
		return err
	}
	before, rest, _ := strings.Cut(string(old), startMarker)
	_, after, found := strings.Cut(rest, endMarker)
	if !found {
		return fmt.Errorf("%s has no place for the measurements: add %q", evidencePath, startMarker+endMarker)
	}
	return os.WriteFile(evidencePath, []byte(before+startMarker+string(text)+endMarker+after), 0o644)
}

func renderMeasurements(f *File) ([]byte, error) {
	var b bytes.Buffer
	err := pageTemplate.Execute(&b, f)
	return b.Bytes(), err
}

//go:embed page.md.tmpl
var pageText string

var pageTemplate = template.Must(template.New("performance").Funcs(template.FuncMap{
	"what": func(m Measurement) string {
		if c := find(m.Name); c != nil {
			return c.What
		}
		return m.Name
	},
	"seconds": formatSeconds,
	"quiet": func(m Measurement) string {
		if m.Busy <= maxIdleUtilization {
			return "quiet"
		}
		return fmt.Sprintf("%.0f %% busy", 100*m.Busy)
	},
	"consistent": func(ms []Measurement) (out []Measurement) {
		for _, m := range ms {
			if m.Changes > 0 && m.Name != "reference" { // the simulated reference implementation has a virtual clock, so its times are not real
				out = append(out, m)
			}
		}
		return out
	},
}).Parse(pageText))

// formatSeconds formats a median and its range, such as "1.9 s" or "1.9 s (1.8 to 2.4)".
func formatSeconds(s Spread) string {
	show := func(v float64) string {
		switch {
		case v >= 600:
			return fmt.Sprintf("%d min %02d s", int(v)/60, int(v)%60)
		case v >= 100:
			return fmt.Sprintf("%.0f s", v)
		}
		return fmt.Sprintf("%.1f s", v)
	}
	if s.Min == s.Max {
		return show(s.Median)
	}
	return fmt.Sprintf("%s (%s to %s)", show(s.Median), strings.TrimSuffix(show(s.Min), " s"), strings.TrimSuffix(show(s.Max), " s"))
}
