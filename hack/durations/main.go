// Command durations records how long each check took on the default kind matrix and, with --slow, in published runs.
package main

import (
	"bytes"
	"encoding/json"
	"log"
	"math"
	"os"

	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/report/bundle"
	"github.com/service-conformance/conformance/internal/run/durations"
)

func main() {
	if len(os.Args) < 3 {
		log.Fatal("usage: durations REPORT BUNDLE...")
	}
	if err := write(os.Args[1], os.Args[2:]); err != nil {
		log.Fatal(err)
	}
}

func write(reportPath string, bundlePaths []string) error {
	usual, err := report.Open(reportPath)
	if err != nil {
		return err
	}
	var slow []report.CheckVerdict
	for _, path := range bundlePaths {
		files, err := bundle.Open(path)
		if err != nil {
			return err
		}
		published, err := files.Report() // certify implies --slow
		if err != nil {
			return err
		}
		slow = append(slow, published.Checks...)
	}
	all := recordsOf(usual.Checks)
	for name, records := range recordsOf(slow) {
		for cidr, milliseconds := range records {
			if milliseconds > 2*all.Milliseconds(name, cidr)+10_000 {
				all[name+durations.SlowSuffix] = records
			}
		}
	}
	text, err := json.Marshal(all)
	if err != nil {
		return err
	}
	text = bytes.ReplaceAll(text, []byte(`},"`), []byte("},\n\"")) // one line for each check
	return os.WriteFile("internal/run/durations/durations.json", append(text, '\n'), 0o644)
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
