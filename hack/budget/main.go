// Command budget counts the requests and pods that each suite uses in a default kind run, on the reference, and compares them with a budget file.
// The counts do not depend on the speed of the machine, so CI can enforce them.
//
//	budget FILE          exit 1 if a count exceeds the budget
//	budget -write FILE   record the counts as the budget
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"

	"github.com/service-conformance/conformance/internal/util/wholefile"
)

func main() {
	write := flag.Bool("write", false, "record the counts as the budget")
	flag.Parse()
	if flag.NArg() != 1 {
		fmt.Fprintln(os.Stderr, "usage: budget [-write] FILE")
		os.Exit(64)
	}
	if err := run(flag.Arg(0), *write); err != nil {
		fmt.Fprintln(os.Stderr, "budget:", err)
		os.Exit(1)
	}
}

func run(path string, write bool) error {
	var budget usageCounts
	data, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(data, &budget)
	}
	if err != nil && (!write || !errors.Is(err, os.ErrNotExist)) {
		return fmt.Errorf("read %s: %w; restore it, or delete it and run `make budget UPDATE=1`", path, err)
	}
	used, err := measureUsage()
	if err != nil {
		return err
	}
	exceeded := compareWithBudget(os.Stdout, used, budget)
	switch {
	case write:
		if data, err = json.MarshalIndent(used, "", "  "); err != nil {
			return err
		}
		return wholefile.Write(path, append(data, '\n'), 0o644)
	case exceeded:
		return fmt.Errorf("the checks do more work than %s allows; if that is intended, run `make budget UPDATE=1` and commit the result", path)
	}
	return nil
}
