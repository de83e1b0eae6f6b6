//go:build linux

// Command measure measures runs of the suite. Run it at the top of the repository.
//
//	measure times [-count N] [NAME...]
//	measure soak [-n N | -each FLAG=VALUE,...] [-stress NAME,...] COMMAND ARG...
//	measure durations REPORT|BUNDLE...
//
// times writes the cost of runs of bin/conformance to docs/reference/evidence.md. MEASURE_FLAGS holds the flags that a run needs on this
// machine, such as --node-image.
//
// soak repeats a command such as `bin/conformance run --tier lab`, and reports every check whose verdict differs from run to run. A deviation
// that is listed as intermittent may differ, and under stress a check may be unknown.
//
// durations records how long each check took. It reads the reports of default runs on kind, and of published runs that used --slow.
package main

import (
	"log"
	"os"
)

var commands = map[string]func(args []string) error{"times": measureRuns, "soak": soak, "durations": updateDurations}

func main() {
	log.SetFlags(0)
	if len(os.Args) < 2 || commands[os.Args[1]] == nil {
		log.Fatal("usage: measure times|soak|durations ...; see go doc ./hack/measure")
	}
	if err := commands[os.Args[1]](os.Args[2:]); err != nil {
		log.Fatal("measure: ", err)
	}
}
