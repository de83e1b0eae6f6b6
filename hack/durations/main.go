// Command durations records how long each check took in a report of the default kind matrix.
package main

import (
	"bytes"
	"encoding/json"
	"log"
	"math"
	"os"

	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/internal/durations"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: durations REPORT.json")
	}
	r, err := report.Open(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	all := durations.Records{}
	for i := range r.Checks {
		c := &r.Checks[i]
		if all[c.Check] == nil {
			all[c.Check] = map[string]int64{}
		}
		all[c.Check][c.ServiceCIDR] = 100 * int64(math.Ceil(c.Seconds*10))
	}
	text, err := json.Marshal(all)
	if err == nil { // one line for each check
		err = os.WriteFile("internal/durations/durations.json", append(bytes.ReplaceAll(text, []byte(`},"`), []byte("},\n\"")), '\n'), 0o644)
	}
	if err != nil {
		log.Fatal(err)
	}
}
