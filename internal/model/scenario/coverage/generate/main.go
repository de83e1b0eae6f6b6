// Command generate writes the plan of the generated checks to the file that its argument names.
package main

import (
	"log"
	"os"

	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	"github.com/service-conformance/conformance/internal/util/wholefile"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: generate FILE")
	}
	if err := wholefile.Write(os.Args[1], []byte(coverage.Generate()), 0o644); err != nil {
		log.Fatal(err)
	}
}
