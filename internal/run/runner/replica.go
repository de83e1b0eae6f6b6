package runner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/util/processgroup"
)

// replicaWorkerPrefix, at the start of the workerVariable environment variable, tells a worker to build its own in-process copy (replica) of the implementation
// under test. The rest of the value is a replicaConfig in JSON.
const replicaWorkerPrefix = "replica:"

type replicaConfig[T any] struct {
	Replica     T                     `json:"replica"`
	Selection   Selection             `json:"selection"`
	RunID       string                `json:"runID"`
	Version     string                `json:"version"`
	Seed        int64                 `json:"seed"`
	Description candidate.Description `json:"description"`
}

// replicaMessage is a JSON line that a replica worker writes to its parent. Exactly one field is set.
type replicaMessage struct {
	Event  *result.Event        `json:"event,omitempty"`
	Leaked *environment.Residue `json:"leaked,omitempty"`
}

// runReplicated divides the checks among this process and several workers. Each worker tests its own in-process copy of the implementation, so that no request
// crosses a process boundary. If workers cannot be started, this process runs their checks too.
func runReplicated(ctx context.Context, o Options) error {
	config, err := json.Marshal(replicaConfig[any]{o.Replica, o.Selection, o.RunID, o.Version, o.Seed, o.Candidate.Describe()})
	if err != nil {
		return fmt.Errorf("encode the settings for parallel workers: %w", err)
	}
	tickets, err := newTicketPipe()
	if err != nil {
		return fmt.Errorf("create a pipe for parallel workers: %w", err)
	}
	defer tickets.Close()
	var workers sync.WaitGroup
	failures := make([]error, o.Parallel-1)
	for i := range failures {
		cmd, messages, err := startReplica(ctx, config, tickets)
		if err != nil {
			if ctx.Err() == nil {
				fmt.Fprintf(os.Stderr, "warning: running %d processes instead of %d: %v\n", i+1, o.Parallel, err)
			}
			break
		}
		workers.Go(func() {
			if err := errors.Join(o.forwardMessages(messages), cmd.Wait()); err != nil && ctx.Err() == nil {
				failures[i] = fmt.Errorf("a worker died: %w", err)
			}
		})
	}
	runHere(ctx, &o, newTicketTaker(tickets))
	workers.Wait()
	return errors.Join(failures...)
}

// startReplica starts a worker process, which is killed when ctx ends. That leaks nothing, because the implementation it tests runs inside it.
func startReplica(ctx context.Context, config []byte, tickets *os.File) (*exec.Cmd, io.ReadCloser, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, nil, err
	}
	cmd := exec.CommandContext(ctx, self)
	cmd.Env = append(os.Environ(), workerVariable+"="+replicaWorkerPrefix+string(config))
	cmd.Stdin, cmd.Stderr = tickets, os.Stderr
	processgroup.Own(cmd)
	messages, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	return cmd, messages, err
}

// forwardMessages passes a worker's messages to o.Sink and o.Leaked until the worker exits.
func (o *Options) forwardMessages(messages io.ReadCloser) error {
	defer messages.Close() // this makes the worker exit at its next write
	for lines := json.NewDecoder(messages); ; {
		var m replicaMessage
		switch err := lines.Decode(&m); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case m.Event != nil:
			o.Sink(*m.Event)
		case m.Leaked != nil:
			o.Leaked(*m.Leaked)
		}
	}
}

// IsReplicaWorker reports whether this process is a worker that must call WorkOnReplica instead of Work.
func IsReplicaWorker() bool { return strings.HasPrefix(os.Getenv(workerVariable), replicaWorkerPrefix) }

// WorkOnReplica builds the implementation under test from the parent's Options.Replica, runs a share of the checks and returns the exit code.
func WorkOnReplica[T any](build func(T) (candidate.Candidate, error)) int {
	if err := workOnReplica(build); err != nil {
		fmt.Fprintln(os.Stderr, "worker:", err)
		return 70
	}
	return 0
}

func workOnReplica[T any](build func(T) (candidate.Candidate, error)) error {
	var config replicaConfig[T]
	if err := json.Unmarshal([]byte(strings.TrimPrefix(os.Getenv(workerVariable), replicaWorkerPrefix)), &config); err != nil {
		return fmt.Errorf("read the settings: %w", err)
	}
	replica, err := build(config.Replica)
	if err != nil {
		return err
	}
	messages := json.NewEncoder(os.Stdout)
	os.Stdout = os.Stderr // other output must not corrupt the stream of messages
	ctx, end := context.WithCancelCause(context.Background())
	defer end(nil)
	send := func(m replicaMessage) {
		if err := messages.Encode(m); err != nil {
			end(err)
		}
	}
	silence()
	runHere(ctx, &Options{
		Selection: config.Selection, RunID: config.RunID, Version: config.Version, Seed: config.Seed,
		Candidate: Described{replica, config.Description}, Sink: func(e result.Event) { send(replicaMessage{Event: &e}) },
	}, newTicketTaker(os.Stdin))
	if accountable, ok := replica.(contract.Accountable); ok {
		leaked, err := accountable.CloseAndAccount(ctx, config.RunID)
		if err != nil {
			fmt.Fprintln(os.Stderr, "worker: cleaning up:", err)
		}
		send(replicaMessage{Leaked: &leaked})
	}
	return context.Cause(ctx)
}

// Described overrides the description of a candidate, such as with the user's declarations and what the run has probed.
type Described struct {
	candidate.Candidate
	Description candidate.Description
}

// Describe implements candidate.Candidate.
func (d Described) Describe() candidate.Description { return d.Description }
