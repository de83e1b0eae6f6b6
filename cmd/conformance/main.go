// Command conformance tests that Kubernetes Services are implemented as documented.
package main

import (
	"os"

	"github.com/service-conformance/conformance/internal/cli"
)

func main() { os.Exit(cli.Main()) }
