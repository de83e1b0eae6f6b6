//go:build linux

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"os"
	"slices"

	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/run/durations"
)

const durationsFile = "internal/run/durations/durations.json"

// updateDurations stores the check durations from the reports. For a --slow or --essential run, it skips a duration that is close to the stored value.
func updateDurations(paths []string) error {
	if len(paths) == 0 {
		return errors.New("name at least one report or bundle")
	}
	var all durations.Records
	stored, err := os.ReadFile(durationsFile)
	if err = errors.Join(err, json.Unmarshal(stored, &all)); err != nil {
		return err
	}
	for _, path := range paths {
		r, err := bundle.OpenReport(path)
		if err != nil {
			return err
		}
		suffix, essential := "", slices.Contains(r.Selection.RerunFlags, "--essential")
		if essential {
			suffix = durations.EssentialSuffix
		} else if r.Selection.Slow {
			suffix = durations.SlowSuffix
		}
		for name, records := range durationsOf(r.Checks) {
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
	return os.WriteFile(durationsFile, append(text, '\n'), 0o644)
}

func durationsOf(checks []report.CheckVerdict) durations.Records {
	all := durations.Records{}
	for i := range checks {
		c, id := &checks[i], checkid.Of(checks[i].Check)
		if all[id] == nil {
			all[id] = map[string]int64{}
		}
		// Keep the longest duration, because one cluster may skip a check that another has run.
		all[id][c.ServiceCIDR] = max(all[id][c.ServiceCIDR], 100*int64(math.Ceil(c.Seconds*10)))
	}
	return all
}
