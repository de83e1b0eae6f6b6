// Command replay validates the scripts of `conformance report defect --script`. For each API and allocation fault, it
// does what a user would: it runs the checks with the fault, asks for the script, and runs that against `conformance
// serve`. The script must exit 1 with the fault and 0 without. `make replay` and `make replay-sample` run it.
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

	"github.com/service-conformance/conformance/framework/reference/fault"
)

// minScriptShare is the fraction of faults that must have a script, and minProvenShare the fraction of scripts that must reproduce theirs.
const (
	minScriptShare = 0.85
	minProvenShare = 0.95
)

func main() {
	p := &scriptVerifier{}
	flag.StringVar(&p.conformance, "conformance", "bin/conformance", "the binary to test")
	flag.StringVar(&p.dir, "dir", "", "keep reports and scripts in this directory, and reuse the reports that it has (default: a temporary one)")
	flag.BoolVar(&p.dry, "dry", false, "write the scripts, but do not run them")
	sample := flag.Int("sample", 0, "number of faults to draw (default: all)")
	seed := flag.Uint64("seed", 1, "seed of the sample and of the runs")
	parallel := flag.Int("parallel", 6, "number of faults at a time")
	flag.Parse()
	p.seed = *seed
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := p.run(ctx, flag.Args(), *sample, max(1, *parallel))
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "replay:", err)
		os.Exit(1)
	}
}

func (p *scriptVerifier) run(ctx context.Context, names []string, sample, parallel int) error {
	if _, err := exec.LookPath("kubectl"); err != nil && !p.dry {
		return err
	}
	faults, err := selectFaults(names, sample, p.seed)
	if err != nil {
		return err
	}
	if p.dir == "" {
		if p.dir, err = os.MkdirTemp("", "replay-"); err != nil {
			return err
		}
		defer os.RemoveAll(p.dir)
	}
	var mu sync.Mutex
	var working sync.WaitGroup
	counts, slots := map[outcome]int{}, make(chan struct{}, parallel)
	for _, f := range faults {
		slots <- struct{}{}
		working.Go(func() {
			defer func() { <-slots }()
			result, detail := p.verifyScript(ctx, f)
			mu.Lock()
			defer mu.Unlock()
			counts[result]++
			if result != proven && ctx.Err() == nil {
				fmt.Printf("%s: %s: %s\n", f.Name, result, detail)
			}
		})
	}
	working.Wait()
	return errors.Join(ctx.Err(), checkTotals(counts, len(faults), len(names) == 0 && sample == 0, p.dry))
}

// selectFaults returns the named faults or, without names, all API and allocation faults. A positive sample picks that many at random.
func selectFaults(names []string, sample int, seed uint64) ([]*fault.Fault, error) {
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
	if sample > 0 && sample < len(faults) {
		rand.New(rand.NewPCG(seed, 0)).Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
		faults = faults[:sample]
	}
	return faults, nil
}

// checkTotals prints the totals. If all faults were tried, it enforces minScriptShare and minProvenShare. A sample is too small for those, so it
// only has to reproduce half of its faults.
func checkTotals(counts map[outcome]int, faults int, all, dry bool) error {
	scripts := counts[proven] + counts[missedFault] + counts[falsePositive]
	fmt.Printf("%d faults, %d with a script", faults, scripts)
	if !dry {
		fmt.Printf(": %d proven, %d miss the fault, %d fail on a correct server", counts[proven], counts[missedFault], counts[falsePositive])
	}
	fmt.Println()
	switch {
	case counts[harnessError] > 0:
		return fmt.Errorf("%d faults could not be tried", counts[harnessError])
	case counts[falsePositive] > 0:
		return errors.New("a script must never fail on a correct server")
	case all && float64(scripts) < minScriptShare*float64(faults):
		return fmt.Errorf("fewer than %.0f%% of the faults have a script", 100*minScriptShare)
	case all && float64(counts[proven]) < minProvenShare*float64(scripts):
		return fmt.Errorf("fewer than %.0f%% of the scripts show their fault", 100*minProvenShare)
	case 2*counts[proven] < faults:
		return errors.New("fewer than half of the faults have a script that shows them")
	}
	return nil
}
