//go:build linux

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/procfs"

	"github.com/service-conformance/conformance/internal/util/memory"
	"github.com/service-conformance/conformance/internal/util/wait"
)

// A stress disturbs the machine during a run, and restores it afterwards.
type stress struct {
	name string
	// prepare, if set, changes the command before it starts. restore undoes the stress, and describes what was done.
	prepare func(dir string, cmd *exec.Cmd) (restore func() string, err error)
	// during applies the stress until ctx is canceled. It returns a description of what it did, or "" if it could do nothing.
	during func(ctx context.Context, run *exec.Cmd, random *rand.Rand) string
}

// stresses lists all stresses. None changes the wall clock, because Linux cannot change it for only some processes.
var stresses = []stress{
	{name: "none"},
	{name: "processors", during: loadCPUs},
	{name: "memory", during: hoardMemory},
	{name: "worker", during: killWorker},
	{name: "disk", prepare: fillSmallDisk},
	{name: "writer", during: writeUnrelatedServices},
}

func parseStresses(names string) (chosen []stress, err error) {
	if names == "" {
		return stresses[:1], nil
	}
	for name := range strings.SplitSeq(names, ",") {
		i := slices.IndexFunc(stresses, func(s stress) bool { return s.name == name })
		if i < 0 {
			return nil, fmt.Errorf("unknown stress %q", name)
		}
		chosen = append(chosen, stresses[i])
	}
	return chosen, nil
}

// loadCPUs runs two busy loops for each CPU.
func loadCPUs(ctx context.Context, _ *exec.Cmd, _ *rand.Rand) string {
	var all sync.WaitGroup
	for range 2 * runtime.NumCPU() {
		all.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				for i := range 1 << 20 {
					n ^= i
				}
			}
		})
	}
	all.Wait()
	return fmt.Sprintf("%d loops", 2*runtime.NumCPU())
}

// hoardMemory allocates half of the available memory, and keeps touching it.
func hoardMemory(ctx context.Context, _ *exec.Cmd, _ *rand.Rand) string {
	available, known := memory.Available()
	if !known {
		return ""
	}
	held := make([]byte, available/2)
	for ctx.Err() == nil {
		for i := 0; i < len(held) && ctx.Err() == nil; i += os.Getpagesize() {
			held[i]++
		}
		_ = wait.Sleep(ctx, 100*time.Millisecond) // the loop tests ctx
	}
	return fmt.Sprintf("%d MiB held", len(held)>>20)
}

// workerProcessName is the kernel's name for a worker process: conformance.test, truncated as in proc_pid_stat(5).
const workerProcessName = "conformance.tes"

// killWorker repeatedly kills a random worker process of the run.
func killWorker(ctx context.Context, run *exec.Cmd, random *rand.Rand) string {
	for killed := 0; ; {
		if wait.Sleep(ctx, time.Duration(5+random.IntN(20))*time.Second) != nil {
			if killed == 0 {
				return ""
			}
			return fmt.Sprintf("%d workers killed", killed)
		}
		if workers := descendantPIDs(run.Process.Pid, workerProcessName); len(workers) > 0 && syscall.Kill(workers[random.IntN(len(workers))], syscall.SIGKILL) == nil {
			killed++
		}
	}
}

// descendantPIDs returns the PIDs of all descendants of a process that have the given program name.
func descendantPIDs(ancestorPID int, name string) (pids []int) {
	children := map[int][]procfs.ProcStat{}
	all, _ := procfs.AllProcs() // empty without /proc
	for _, p := range all {
		if stat, err := p.Stat(); err == nil { // otherwise the process has exited
			children[stat.PPID] = append(children[stat.PPID], stat)
		}
	}
	for queue := children[ancestorPID]; len(queue) > 0; queue = append(queue[1:], children[queue[0].PID]...) {
		if queue[0].Comm == name {
			pids = append(pids, queue[0].PID)
		}
	}
	return pids
}

// smallDiskSize is the size of the tmpfs for the run's temporary files. etcd alone takes 130 MiB at startup.
const smallDiskSize = "400m"

// fillSmallDisk puts the run's TMPDIR on a small tmpfs, and fills that up after 40 seconds. It needs root.
func fillSmallDisk(dir string, cmd *exec.Cmd) (func() string, error) {
	tmp := filepath.Join(dir, "tmp")
	if err := os.MkdirAll(tmp, 0o700); err != nil {
		return nil, err
	}
	if err := syscall.Mount("tmpfs", tmp, "tmpfs", 0, "size="+smallDiskSize); err != nil {
		return nil, fmt.Errorf("mount a small file system: %w", err)
	}
	cmd.Env = append(os.Environ(), "TMPDIR="+tmp)
	var filled atomic.Bool
	full := time.AfterFunc(40*time.Second, func() {
		f, err := os.Create(filepath.Join(tmp, "ballast"))
		if err != nil {
			return
		}
		defer f.Close()
		for block := make([]byte, 1<<20); err == nil; {
			_, err = f.Write(block)
		}
		filled.Store(true)
	})
	return func() string {
		full.Stop()
		_ = syscall.Unmount(tmp, syscall.MNT_DETACH)
		if filled.Load() {
			return "disk filled"
		}
		return ""
	}, nil
}
