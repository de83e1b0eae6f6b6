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

// Jobs are added to the batch of one worker process until it has maxJobsPerBatch jobs or maxChecksPerBatch checks.
const (
	maxJobsPerBatch   = 50
	maxChecksPerBatch = 800
)

// workerPool runs jobs in child processes, because a process can run Ginkgo only once. Jobs that are queued together share a process.
type workerPool struct {
	queue chan jobRequest
	// fail cancels the whole self-test with the given cause.
	fail context.CancelCauseFunc
}

type jobRequest struct {
	job
	done chan *jobOutcome
}

// startWorkers returns a context that is canceled if a worker fails. The returned function stops all workers, and returns the cause of any cancellation.
func startWorkers(parent context.Context, program []string, parallel int) (_ context.Context, _ *workerPool, stop func() error) {
	ctx, fail := context.WithCancelCause(parent)
	w := &workerPool{make(chan jobRequest), fail}
	var running sync.WaitGroup
	for range parallel {
		running.Go(func() {
			for first := range w.queue {
				w.runBatch(ctx, program, w.collectBatch(first))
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
func (w *workerPool) run(j job) *jobOutcome {
	r := jobRequest{j, make(chan *jobOutcome, 1)}
	w.queue <- r
	return <-r.done
}

func (w *workerPool) collectBatch(first jobRequest) []jobRequest {
	batch := []jobRequest{first}
	for checks := cmp.Or(len(first.Only), maxChecksPerBatch); len(batch) < maxJobsPerBatch && checks < maxChecksPerBatch; {
		select {
		case r := <-w.queue:
			batch, checks = append(batch, r), checks+cmp.Or(len(r.Only), maxChecksPerBatch)
		default:
			return batch
		}
	}
	return batch
}

func (w *workerPool) runBatch(ctx context.Context, program []string, batch []jobRequest) {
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
		o := &jobOutcome{}
		if err := outcomes.Decode(o); err != nil {
			w.fail(fmt.Errorf("the worker for the faults %v ended: %w\n%.2000s", r.Faults, cmp.Or(ended, err), &stderr))
		}
		r.done <- o
	}
}

func forEachConcurrently[T any](items []T, f func(T)) {
	var calls sync.WaitGroup
	for _, item := range items {
		calls.Go(func() { f(item) })
	}
	calls.Wait()
}
