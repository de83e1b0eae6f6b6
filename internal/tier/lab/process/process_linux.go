package process

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"syscall"

	"github.com/service-conformance/conformance/internal/tier/lab/network"
)

// spawnerJobs returns a channel whose functions run on an OS thread that never exits. Child processes start on that thread, because Linux
// sends Pdeathsig as soon as the starting thread exits. Other threads can exit early, for example after entering a network namespace.
var spawnerJobs = sync.OnceValue(func() chan<- func() {
	jobs := make(chan func())
	go runSpawnerJobs(jobs)
	return jobs
})

func runSpawnerJobs(jobs <-chan func()) {
	runtime.LockOSThread()
	for job := range jobs {
		job()
	}
}

// spawn starts cmd in a new process group. Unless detached is set, the kernel kills cmd when this process exits.
func spawn(cmd *exec.Cmd, detached bool) error {
	if detached {
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
		return cmd.Start()
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	return OnSpawner(cmd.Start)
}

// OnSpawner runs the given function on an OS thread that never exits, so that a child gets its parent-death signal only when this process exits.
func OnSpawner(start func() error) error {
	result := make(chan error)
	spawnerJobs() <- func() { result <- start() }
	return <-result
}

// SpawnIn returns a function that starts a command in the network namespace n. The command dies with this process.
func SpawnIn(n *network.Namespace) func(*exec.Cmd) error {
	return func(cmd *exec.Cmd) error {
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
		return OnSpawner(func() error {
			leave, err := n.Enter()
			if err != nil {
				return err
			}
			err = cmd.Start()
			if back := leave(); back != nil {
				panic(fmt.Sprintf("the thread that starts processes cannot leave a network namespace: %v", back)) // otherwise all later processes would start in that namespace
			}
			return err
		})
	}
}

// StartTime returns the start time of a process, in clock ticks since boot (proc_pid_stat(5), field 22). It returns an
// os.ErrNotExist error if the process does not exist or has exited.
func StartTime(pid int) (string, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return "", err
	}
	// The second field is the process name in parentheses. The name may contain spaces and ")", so skip to the last ")".
	_, after, ok := bytes.CutLast(b, []byte{')'})
	if !ok {
		return "", fmt.Errorf("process %d: no name in its stat file", pid)
	}
	fields := bytes.Fields(after)
	if len(fields) < 20 {
		return "", fmt.Errorf("process %d: its stat file has %d fields", pid, len(fields)+2)
	}
	if state := fields[0][0]; state == 'Z' || state == 'X' {
		return "", fmt.Errorf("process %d has exited: %w", pid, os.ErrNotExist)
	}
	return string(fields[19]), nil
}
