// Command replay validates the scripts of `conformance report defect --script`. For each API and allocation fault
// (injectable bug), it does what a user would: it runs the checks with the fault, asks for the script, and runs that against
// `conformance serve`. The script must exit 1 with the fault and 0 without. `make replay` runs it.
//
// With -report, it runs the script of every MUST that failed in that report or bundle against the cluster of -kubeconfig, and prints each
// exit code. Arguments then name other requirements. The scripts inherit the environment, such as IMAGE.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"sync"

	_ "github.com/service-conformance/conformance/internal/tier/reference" // declares the faults
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// minScriptShare is the fraction of faults that must have a script. minProvenShare is the fraction of scripts that must reproduce their fault.
const (
	minScriptShare = 0.85
	minProvenShare = 0.95
)

func main() {
	v := &scriptVerifier{}
	flag.StringVar(&v.binaryPath, "conformance", "bin/conformance", "the binary to test")
	flag.StringVar(&v.dir, "dir", "", "keep reports and scripts in this directory, and reuse the reports that it has (default: a temporary one)")
	flag.BoolVar(&v.dryRun, "dry", false, "write the scripts, but do not run them")
	flag.StringVar(&v.report, "report", "", "run the scripts of this report or bundle instead")
	flag.StringVar(&v.kubeconfig, "kubeconfig", os.Getenv("KUBECONFIG"), "the disposable cluster for -report")
	sample := flag.Int("sample", 0, "number of faults to draw (default: all)")
	seed := flag.Uint64("seed", 1, "seed of the sample and of the runs")
	parallel := flag.Int("parallel", 6, "number of scripts at a time")
	flag.Parse()
	v.seed = *seed
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := v.run(ctx, flag.Args(), *sample, max(1, *parallel))
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "replay:", err)
		os.Exit(1)
	}
}

func (v *scriptVerifier) run(ctx context.Context, names []string, sample, parallel int) error {
	if _, err := exec.LookPath("kubectl"); err != nil && !v.dryRun {
		return err
	}
	if v.dir == "" {
		dir, err := os.MkdirTemp("", "replay-")
		if err != nil {
			return err
		}
		v.dir = dir
		defer os.RemoveAll(dir)
	}
	if v.report != "" {
		return v.replayReport(ctx, names, parallel)
	}
	faults, err := selectFaults(names, sample, v.seed)
	if err != nil {
		return err
	}
	var mu sync.Mutex
	var working sync.WaitGroup
	counts, slots := map[outcome]int{}, make(chan struct{}, parallel)
	for _, f := range faults {
		slots <- struct{}{}
		working.Go(func() {
			defer func() { <-slots }()
			result, detail := v.verifyScript(ctx, f)
			mu.Lock()
			defer mu.Unlock()
			counts[result]++
			if result != outcomeReproducesFault && ctx.Err() == nil {
				fmt.Printf("%s: %s: %s\n", f.Name, result, detail)
			}
		})
	}
	working.Wait()
	return errors.Join(ctx.Err(), checkTotals(counts, len(faults), len(names) == 0 && sample == 0, v.dryRun))
}

// selectFaults returns the named faults or, without names, all API and allocation faults. If sampleSize is positive, it picks that many at random.
func selectFaults(names []string, sampleSize int, seed uint64) ([]*fault.Fault, error) {
	named, err := fault.Parse(names...)
	if err != nil {
		return nil, err
	}
	faults := slices.DeleteFunc(fault.All(), func(f *fault.Fault) bool {
		if len(names) > 0 {
			return !named.On(f)
		}
		return strings.HasPrefix(string(f.Breaks[0]), "proxy-")
	})
	if sampleSize > 0 && sampleSize < len(faults) {
		rand.New(rand.NewPCG(seed, 0)).Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
		faults = faults[:sampleSize]
	}
	return faults, nil
}

// checkTotals prints the totals. If all faults were tried, it enforces minScriptShare and minProvenShare. A sample of faults is too small for
// those thresholds, so only half of the sampled faults must be reproduced.
func checkTotals(counts map[outcome]int, faults int, all, dryRun bool) error {
	scripts := counts[outcomeReproducesFault] + counts[outcomeMissedFault] + counts[outcomeFalsePositive]
	fmt.Printf("%d faults, %d with a script", faults, scripts)
	if !dryRun {
		fmt.Printf(": %d proven, %d miss the fault, %d fail on a correct server", counts[outcomeReproducesFault], counts[outcomeMissedFault], counts[outcomeFalsePositive])
	}
	fmt.Println()
	switch {
	case faults == 0:
		return errors.New("no fault was tried")
	case counts[outcomeHarnessError] > 0:
		return fmt.Errorf("%d faults could not be tried", counts[outcomeHarnessError])
	case counts[outcomeFalsePositive] > 0:
		return errors.New("a script must never fail on a correct server")
	case all && float64(scripts) < minScriptShare*float64(faults):
		return fmt.Errorf("fewer than %.0f%% of the faults have a script", 100*minScriptShare)
	case all && float64(counts[outcomeReproducesFault]) < minProvenShare*float64(scripts):
		return fmt.Errorf("fewer than %.0f%% of the scripts show their fault", 100*minProvenShare)
	case 2*counts[outcomeReproducesFault] < faults:
		return errors.New("fewer than half of the faults have a script that shows them")
	}
	return nil
}
