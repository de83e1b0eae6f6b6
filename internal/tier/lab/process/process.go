// Package process starts and stops a lab's processes (Start), keeps their logs in a run directory (RunDir), and cleans up after killed
// runs (Sweep).
package process

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/service-conformance/conformance/internal/util/processgroup"
	"github.com/service-conformance/conformance/internal/util/redact"
)

// Command describes a server process to start.
type Command struct {
	Name, Path string
	Args       []string
	// Environment holds variables that the process gets in addition to those from ServerEnvironment.
	Environment []string
	// Log is the file that receives stdout and stderr. If it exists, the output is appended.
	Log string
	// Detached lets the process keep running after this program exits.
	Detached bool
	// Foreign is set for a command that the user supplied. The log of such a command is kept after the run.
	Foreign bool
	// Ends is set if the process is allowed to exit on its own. Only a crash then counts as unexpected.
	Ends bool
	// Spawn, if set, replaces the default way to start the process, for example to enter a namespace.
	Spawn func(*exec.Cmd) error
}

// Process is a running server. All methods are safe for concurrent use.
type Process struct {
	Command
	// PID is the process ID, which the system may reuse after the process exits.
	PID int
	// Started is the start time, which distinguishes this process from a later process with the same PID.
	Started string
	// Done is closed when the process has exited.
	Done    chan struct{}
	exitErr error // the result of waiting for the process; valid once Done is closed
	// cpuTime is the CPU time of the process and the children that it waited for. It is valid once Done is closed.
	cpuTime time.Duration

	mu           sync.Mutex
	killed       bool
	crashHandled atomic.Bool
	// OS is the operating system's handle for the process.
	OS *os.Process
}

// Start starts a server in a new process group. Unless c.Detached is set, the server dies with this process, on systems that support that.
func Start(c Command) (*Process, error) {
	log, err := os.OpenFile(c.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd := exec.Command(c.Path, c.Args...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.Env = append(ServerEnvironment(), c.Environment...)
	start := c.Spawn
	if start == nil {
		start = func(cmd *exec.Cmd) error { return spawn(cmd, c.Detached) }
	}
	if err := start(cmd); err != nil {
		return nil, fmt.Errorf("start %s: %w", c.Name, err)
	}
	p := &Process{Command: c, PID: cmd.Process.Pid, Done: make(chan struct{}), OS: cmd.Process}
	p.Started, _ = StartTime(p.PID) // ignore errors: Sweep merely skips a process whose start time is unknown
	go func() {
		p.exitErr = cmd.Wait()
		if s := cmd.ProcessState; s != nil {
			p.cpuTime = s.UserTime() + s.SystemTime()
		}
		close(p.Done)
	}()
	return p, nil
}

// ServerEnvironment returns the user's environment for a server. It omits ETCD_ variables, which are meant for another
// etcd, and the bundle signing password, which no program under test may see. Unless the user sets GOGC, it raises GOGC,
// because garbage collection is a quarter of an API server's startup cost.
func ServerEnvironment() []string {
	env := slices.DeleteFunc(os.Environ(), func(s string) bool { return strings.HasPrefix(s, "ETCD_") || strings.HasPrefix(s, "CONFORMANCE_SIGN_") })
	if os.Getenv("GOGC") == "" {
		env = append(env, "GOGC=300")
	}
	return env
}

// Identity returns the PID and start time, which identify the process even after its PID is reused.
func (p *Process) Identity() Identity { return Identity{p.PID, p.Started} }

// Alive reports whether the server still runs.
func (p *Process) Alive() bool {
	select {
	case <-p.Done:
		return false
	default:
		return true
	}
}

// Processor returns the CPU time that the process has used so far. For a running process, that time is known only on Linux.
func (p *Process) Processor() time.Duration {
	if p.Alive() {
		return cpuTimeOf(p.PID)
	}
	return p.cpuTime
}

// Kill kills the server's process group and waits for the server to exit.
func (p *Process) Kill() {
	p.mu.Lock()
	if p.Alive() && !p.killed {
		p.killed = true
		_ = processgroup.Kill(p.OS)
	}
	p.mu.Unlock()
	<-p.Done
}

// Died reports whether the server exited unexpectedly.
func (p *Process) Died() bool {
	if p.Alive() || p.Ends && !p.hasCrashed() {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.killed
}

// MarkRecovered records that the run has dealt with the crash of this process, if it crashed.
func (p *Process) MarkRecovered() { p.crashHandled.Store(p.Died()) }

// Recovered reports whether the run has dealt with the crash of this process.
func (p *Process) Recovered() bool { return p.crashHandled.Load() }

// panicExitCode is the exit code of a Go program that panics.
const panicExitCode = 2

// hasCrashed reports whether the process, which must have exited, was ended by a panic or a signal.
func (p *Process) hasCrashed() bool {
	exit := (*exec.ExitError)(nil)
	return errors.As(p.exitErr, &exit) && (!exit.Exited() || exit.ExitCode() == panicExitCode)
}

// DiedError describes an unexpected exit, with the end of the log.
func (p *Process) DiedError() error {
	if !p.Alive() && p.exitErr != nil {
		return fmt.Errorf("%s exited: %w; its log ends with: %s", p.Name, p.exitErr, p.LogTail(3))
	}
	return fmt.Errorf("%s exited; its log ends with: %s", p.Name, p.LogTail(3))
}

// StartError is like DiedError, for a server that never became ready. If the log shows a port in use or a rejected feature gate, it wraps ErrPortTaken or
// ErrGate, and Died then returns false.
func (p *Process) StartError() error {
	err := p.DiedError()
	for text, reason := range map[string]error{
		"address already in use":                ErrPortTaken,
		"Only one usage of each socket address": ErrPortTaken,
		"feature gate":                          ErrGate, // the gate is locked or unknown
	} {
		if strings.Contains(err.Error(), text) {
			p.mu.Lock()
			p.killed = true // so that Died does not report a crash: the caller retries the start, or skips the check
			p.mu.Unlock()
			return fmt.Errorf("%w: %w", reason, err)
		}
	}
	return err
}

// LogTail returns the end of the process's log. That of a user's command is left out of reports.
func (p *Process) LogTail(lines int) string {
	if p.Foreign {
		return redact.Unpublished(LogTail(p.Log, lines))
	}
	return LogTail(p.Log, lines)
}

// LogTail returns the last error lines of a log, or its last lines if it has no errors, joined into one line.
func LogTail(path string, lines int) string {
	const window = 16 << 10
	f, err := os.Open(path)
	if err != nil {
		return "(no log: " + err.Error() + ")"
	}
	defer f.Close()
	if size, err := f.Seek(0, io.SeekEnd); err == nil {
		_, _ = f.Seek(max(0, size-window), io.SeekStart)
	}
	b, err := io.ReadAll(f)
	if err != nil {
		return "(unreadable log: " + err.Error() + ")"
	}
	var all, severe []string
	for line := range strings.Lines(redact.Log(string(b))) {
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		line = strings.ReplaceAll(line[:min(len(line), 400)], "\t", " ")
		all = append(all, line)
		// klog marks the severity by the first letter, as in "E1121 02:15:22.638944 …".
		if (line[0] == 'E' || line[0] == 'F') && len(line) > 5 && line[1] >= '0' && line[1] <= '9' || strings.Contains(line, "panic") {
			severe = append(severe, line)
		}
	}
	if len(severe) > 0 {
		all = severe
	}
	if len(all) == 0 {
		return "(nothing)"
	}
	return strings.Join(all[max(0, len(all)-lines):], " | ")
}

// ErrPortTaken means that a server could not listen on the port that was chosen for it.
var ErrPortTaken = errors.New("the port is in use by another process")

// ErrGate means that a server rejected a feature gate as unknown or locked.
var ErrGate = errors.New("a feature gate cannot be set")
