//go:build linux

// Command measure times runs of bin/conformance, and writes the results to docs/reference/evidence.md. Run it at the top of the repository.
//
//	measure [-count N] [NAME...]
//
// MEASURE_FLAGS holds the flags that a run needs on this machine, such as --node-image.
package main

import (
	"flag"
	"fmt"
	"os"
)

func main() {
	count := flag.Int("count", 3, "number of runs of each case")
	flag.Parse()
	if err := measureRuns(max(1, *count), flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "measure:", err)
		os.Exit(1)
	}
}
