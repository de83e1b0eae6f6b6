package selftest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"sync"
)

// A worker process runs at most batchJobs jobs, and accepts no more once it has batchChecks checks.
const (
	batchJobs   = 50
	batchChecks = 800
)

// workers runs jobs in child processes, because Ginkgo runs only once in each. Jobs that wait at the same time share a process.
type workers struct {
	queue chan request
	// fail ends the self-test.
	fail context.CancelCauseFunc
}

type request struct {
	job
	done chan *outcome
}

// startWorkers returns a context that is canceled if a worker fails. stop stops all workers, and returns the cause of any early end.
func startWorkers(parent context.Context, program []string, parallel int) (_ context.Context, _ *workers, stop func() error) {
	ctx, fail := context.WithCancelCause(parent)
	w := &workers{make(chan request), fail}
	var running sync.WaitGroup
	for range parallel {
		running.Go(func() {
			for first := range w.queue {
				w.process(ctx, program, w.batch(first))
			}
		})
	}
	return ctx, w, func() error {
		defer fail(nil)
		close(w.queue)
		running.Wait()
		return cmp.Or(parent.Err(), context.Cause(ctx))
	}
}

// run returns the outcome of a job, which is empty if the self-test has ended.
func (w *workers) run(j job) *outcome {
	r := request{j, make(chan *outcome, 1)}
	w.queue <- r
	return <-r.done
}

func (w *workers) batch(first request) []request {
	batch := []request{first}
	for checks := cmp.Or(len(first.Only), batchChecks); len(batch) < batchJobs && checks < batchChecks; {
		select {
		case r := <-w.queue:
			batch, checks = append(batch, r), checks+cmp.Or(len(r.Only), batchChecks)
		default:
			return batch
		}
	}
	return batch
}

func (w *workers) process(ctx context.Context, program []string, batch []request) {
	jobs := make([]job, len(batch))
	for i := range batch {
		jobs[i] = batch[i].job
	}
	var input, output, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program[0], program[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = &input, &output, &stderr
	ended := errors.Join(json.NewEncoder(&input).Encode(jobs), cmd.Run())
	outcomes := json.NewDecoder(&output)
	for _, r := range batch {
		o := &outcome{}
		if err := outcomes.Decode(o); err != nil {
			w.fail(fmt.Errorf("the worker for the faults %v ended: %w\n%.2000s", r.Faults, cmp.Or(ended, err), &stderr))
		}
		r.done <- o
	}
}

// each calls f for all items concurrently, and waits for the calls to return.
func each[T any](items []T, f func(T)) {
	var calls sync.WaitGroup
	for _, item := range items {
		calls.Go(func() { f(item) })
	}
	calls.Wait()
}
