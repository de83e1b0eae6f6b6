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

// The minimum shares of faults that have a script, and of scripts that reproduce their fault.
const (
	minScriptShare = 0.85
	minProvenShare = 0.95
)

func main() {
	p := &prover{}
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

func (p *prover) run(ctx context.Context, names []string, sample, parallel int) error {
	if _, err := exec.LookPath("kubectl"); err != nil && !p.dry {
		return err
	}
	faults, err := choose(names, sample, p.seed)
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
			result, detail := p.prove(ctx, f)
			mu.Lock()
			defer mu.Unlock()
			counts[result]++
			if result != proven && ctx.Err() == nil {
				fmt.Printf("%s: %s: %s\n", f.Name, result, detail)
			}
		})
	}
	working.Wait()
	return errors.Join(ctx.Err(), conclude(counts, len(faults), len(names) == 0 && sample == 0, p.dry))
}

// choose returns the named faults, or else a sample of those whose first requirement is about the API or allocation.
func choose(names []string, sample int, seed uint64) ([]*fault.Fault, error) {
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

// conclude prints the totals and enforces the minimum shares. In a sample, which is too small for those, half of the faults must be
// reproduced.
func conclude(counts map[outcome]int, faults int, all, dry bool) error {
	scripts := counts[proven] + counts[missed] + counts[falsePositive]
	fmt.Printf("%d faults, %d with a script", faults, scripts)
	if !dry {
		fmt.Printf(": %d proven, %d miss the fault, %d fail on a correct server", counts[proven], counts[missed], counts[falsePositive])
	}
	fmt.Println()
	switch {
	case counts[broken] > 0:
		return fmt.Errorf("%d faults could not be tried", counts[broken])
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
