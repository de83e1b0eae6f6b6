package failures_test

import (
	"context"
	"flag"
	"log"
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/internal/selfcheck/selftest"
)

var everyFault = flag.Bool("selftest", false, "take the failures from a quick self-test, which must catch every fault")

const workerArgument = "worker"

func TestMain(m *testing.M) {
	if len(os.Args) != 2 || os.Args[1] != workerArgument {
		os.Exit(m.Run())
	}
	if err := selftest.Work(context.Background(), os.Stdin, os.Stdout); err != nil {
		log.Fatal(err)
	}
}

// runSelfTest fills in the trials from a self-test, so that one run of a fault shows both that it is caught and how its failure reads.
func runSelfTest(t *testing.T, trials []*trial) {
	t.Helper()
	var out strings.Builder
	card, err := selftest.Run(t.Context(), selftest.Options{
		Worker: []string{os.Args[0], workerArgument}, Parallel: 2 * runtime.NumCPU(), Out: &out,
		Faults: fault.All(), Quick: true, FirstTry: checksOf,
		Tried: func(f *fault.Fault, what candidate.Description, results []check.Result) {
			for _, x := range trials {
				if x.Name == f.Name && x.results == nil {
					x.run, x.results = report.Run{Candidate: what, Seed: 1}, results
				}
			}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range card.Faults {
		if s.Problem != "" {
			t.Errorf("%s is not caught: %s", s.Name, s.Problem)
		}
	}
	out.Reset()
	card.WriteSummary(&out, "not written")
	if t.Log(&out); !card.Passed() {
		t.Error("the self-test failed")
	}
}
