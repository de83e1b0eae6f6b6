// Command durations records how long each check took on the default kind matrix and, with --slow, in published runs.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"log"
	"math"
	"os"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/report/bundle"
	"github.com/service-conformance/conformance/internal/run/durations"
)

const file = "internal/run/durations/durations.json"

func main() {
	if len(os.Args) < 2 {
		log.Fatal("usage: durations REPORT|BUNDLE...")
	}
	if err := update(os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}

func open(path string) (*report.Report, error) {
	if files, err := bundle.Open(path); err == nil && strings.HasSuffix(path, ".tar.gz") {
		return files.Report()
	}
	return report.Open(path)
}

// update replaces the records of the checks in each report. A slow run gets separate records only where the time differs greatly.
func update(paths []string) error {
	var all durations.Records
	stored, err := os.ReadFile(file)
	if err = errors.Join(err, json.Unmarshal(stored, &all)); err != nil {
		return err
	}
	for _, path := range paths {
		r, err := open(path)
		if err != nil {
			return err
		}
		suffix, essential := "", slices.Contains(r.Selection.RerunFlags, "--essential")
		if essential {
			suffix = durations.EssentialSuffix
		} else if r.Selection.Slow {
			suffix = durations.SlowSuffix
		}
		for name, records := range recordsOf(r.Checks) {
			for cidr, took := range records {
				usual := all.Milliseconds(all.Key(name, r.Selection.Slow, essential), cidr)
				if suffix == "" || max(took, usual) > 2*min(took, usual)+10_000 {
					if all[name+suffix] == nil {
						all[name+suffix] = map[string]int64{}
					}
					all[name+suffix][cidr] = took
				}
			}
		}
	}
	text, err := json.Marshal(all)
	if err != nil {
		return err
	}
	text = bytes.ReplaceAll(text, []byte(`},"`), []byte("},\n\"")) // one line for each check
	return os.WriteFile(file, append(text, '\n'), 0o644)
}

func recordsOf(checks []report.CheckVerdict) durations.Records {
	all := durations.Records{}
	for i := range checks {
		c := &checks[i]
		if all[c.Check] == nil {
			all[c.Check] = map[string]int64{}
		}
		// One run may skip a check that another has run.
		all[c.Check][c.ServiceCIDR] = max(all[c.Check][c.ServiceCIDR], 100*int64(math.Ceil(c.Seconds*10)))
	}
	return all
}
