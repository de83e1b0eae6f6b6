// Command generate writes composed.tsv, the table of API writes that combine several changes, to the path given as its argument.
package main

import (
	"log"
	"os"

	"github.com/service-conformance/conformance/internal/model/writes/plan"
	"github.com/service-conformance/conformance/internal/util/wholefile"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: generate FILE")
	}
	if err := wholefile.Write(os.Args[1], []byte(plan.SearchComposed()), 0o644); err != nil {
		log.Fatal(err)
	}
}
