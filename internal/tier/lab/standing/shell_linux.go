package standing

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/service-conformance/conformance/internal/tier/lab/dataplane"
	"github.com/service-conformance/conformance/internal/tier/lab/process"
)

// Shell runs a command in a node or pod of a persistent lab, with this process's standard streams. It returns the exit code, or 128 plus the
// signal number. The command sees the network of that node or pod, and the lab's mount and user namespaces, in which an ordinary user is root.
func Shell(o ShellOptions) (code int, err error) {
	r, err := Status(o.StateDir, o.Name)
	switch {
	case err != nil:
		return 0, err
	case r == nil:
		return 0, NotUp(o.StateDir, o.Name)
	case len(r.Nodes) == 0:
		return 0, fmt.Errorf("the lab has no nodes: %s", r.WithoutNodes)
	}
	places, err := dataplane.ReadPlaces(r.Dir)
	if err != nil {
		return 0, err
	}
	p, err := dataplane.FindPlace(places, o.Place)
	if err != nil {
		return 0, err
	}
	namespaces, err := p.Namespaces(r.Servers[0].PID)
	if err != nil {
		return 0, err
	}
	defer func() {
		for _, f := range namespaces {
			f.Close()
		}
	}()
	argv := o.Command
	if len(argv) == 0 {
		argv = []string{os.Getenv("SHELL")}
		argv[0] = cmp.Or(argv[0], "/bin/sh")
	}
	program, err := lookPath(argv[0], process.BeforeOwnPath(r.Path))
	if err != nil {
		return 0, err
	}
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer signal.Stop(signals)
	child, err := startInNamespaces(namespaces, program, argv, shellEnvironment(r, p.Name))
	if err != nil {
		return 0, fmt.Errorf("open a shell in %s: %w", p.Name, err)
	}
	go func() {
		for s := range signals {
			if s != syscall.SIGINT { // the terminal sends Ctrl-C to the child directly
				_ = child.Signal(s)
			}
		}
	}()
	state, err := child.Wait()
	if err != nil {
		return 0, err
	}
	if status := state.Sys().(syscall.WaitStatus); status.Signaled() {
		return 128 + int(status.Signal()), nil
	}
	return state.ExitCode(), nil
}

func lookPath(name, path string) (string, error) {
	if strings.Contains(name, "/") {
		return exec.LookPath(name)
	}
	for _, dir := range filepath.SplitList(path) {
		if found, err := exec.LookPath(filepath.Join(dir, name)); err == nil && filepath.IsAbs(found) {
			return found, nil
		}
	}
	return "", fmt.Errorf("%s not found in the lab's PATH (%s)", name, path)
}

// startInNamespaces starts a program in the given namespaces. A multithreaded process, as every Go program is, cannot enter a
// user namespace, so the child does it between fork and exec, when it has one thread.
func startInNamespaces(namespaces []*os.File, program string, argv, env []string) (*os.Process, error) {
	f := forkExecState{cloneFlags: uintptr(unix.SIGCHLD)}
	for i, ns := range namespaces {
		f.namespaceFDs[i] = ns.Fd()
	}
	f.namespaceCount = len(namespaces)
	dir, err := os.Getwd()
	if err != nil {
		dir = "/"
	}
	var errs [4]error
	f.program, errs[0] = syscall.BytePtrFromString(program)
	f.dir, errs[1] = syscall.BytePtrFromString(dir)
	f.argv, errs[2] = syscall.SlicePtrFromStrings(argv)
	f.env, errs[3] = syscall.SlicePtrFromStrings(env)
	if err := errors.Join(errs[:]...); err != nil {
		return nil, err
	}
	var report [2]int // a pipe on which the child reports an error before exec; a successful exec closes the pipe
	if err := unix.Pipe2(report[:], unix.O_CLOEXEC); err != nil {
		return nil, err
	}
	f.errorPipeFD = uintptr(report[1])
	defer unix.Close(report[0])

	syscall.ForkLock.Lock()
	pid, errno := f.fork()
	syscall.ForkLock.Unlock()
	unix.Close(report[1])
	if errno != 0 {
		return nil, fmt.Errorf("fork: %w", errno)
	}
	child, err := os.FindProcess(pid)
	if err != nil {
		return nil, err
	}
	var failed [2]byte
	n, _ := unix.Read(report[0], failed[:])
	if n == len(failed) {
		_, _ = child.Wait()
		return nil, fmt.Errorf("%s: %w", childStepDescriptions[failed[0]], syscall.Errno(failed[1]))
	}
	return child, nil
}

// forkExecState is everything that the child needs between fork and exec, where it may neither allocate nor block.
type forkExecState struct {
	cloneFlags                      uintptr
	namespaceFDs                    [3]uintptr
	namespaceCount                  int
	errorPipeFD                     uintptr
	program, dir                    *byte
	argv, env                       []*byte
	allSignalsMask, savedSignalMask [1]uint64 // signal masks: all signals, and the mask to restore
	failedStepAndErrno              [2]byte
}

// The steps between fork and exec that can fail in the child.
const (
	stepEnterNamespaces = iota
	stepExec
)

var childStepDescriptions = [...]string{stepEnterNamespaces: "enter the namespaces of the lab", stepExec: "run the program"}

// fork starts the child. All signals are blocked meanwhile, because Go's signal handlers must not run in the child.
//
//go:norace
func (f *forkExecState) fork() (pid int, errno syscall.Errno) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	f.allSignalsMask[0] = ^uint64(0)
	const size = unsafe.Sizeof(f.allSignalsMask)
	_, _, _ = syscall.RawSyscall6(unix.SYS_RT_SIGPROCMASK, unix.SIG_SETMASK, uintptr(unsafe.Pointer(&f.allSignalsMask)), uintptr(unsafe.Pointer(&f.savedSignalMask)), size, 0, 0)
	child, _, errno := syscall.RawSyscall6(unix.SYS_CLONE, f.cloneFlags, 0, 0, 0, 0, 0)
	if errno == 0 && child == 0 {
		f.enterAndExec()
	}
	_, _, _ = syscall.RawSyscall6(unix.SYS_RT_SIGPROCMASK, unix.SIG_SETMASK, uintptr(unsafe.Pointer(&f.savedSignalMask)), 0, size, 0, 0)
	return int(child), errno
}

// enterAndExec runs in the child, and does not return.
//
//go:norace
//go:nosplit
func (f *forkExecState) enterAndExec() {
	var errno syscall.Errno
	for i := 0; i < f.namespaceCount; i++ {
		if _, _, errno = syscall.RawSyscall(unix.SYS_SETNS, f.namespaceFDs[i], 0, 0); errno != 0 {
			f.reportAndExit(stepEnterNamespaces, errno)
		}
	}
	_, _, _ = syscall.RawSyscall(unix.SYS_CHDIR, uintptr(unsafe.Pointer(f.dir)), 0, 0) // entering a mount namespace resets the working directory to /, so restore it if possible
	_, _, _ = syscall.RawSyscall6(unix.SYS_RT_SIGPROCMASK, unix.SIG_SETMASK, uintptr(unsafe.Pointer(&f.savedSignalMask)), 0, unsafe.Sizeof(f.savedSignalMask), 0, 0)
	_, _, errno = syscall.RawSyscall(unix.SYS_EXECVE, uintptr(unsafe.Pointer(f.program)), uintptr(unsafe.Pointer(&f.argv[0])), uintptr(unsafe.Pointer(&f.env[0])))
	f.reportAndExit(stepExec, errno)
}

//go:norace
//go:nosplit
func (f *forkExecState) reportAndExit(step byte, errno syscall.Errno) {
	f.failedStepAndErrno[0], f.failedStepAndErrno[1] = step, byte(errno)
	_, _, _ = syscall.RawSyscall(unix.SYS_WRITE, f.errorPipeFD, uintptr(unsafe.Pointer(&f.failedStepAndErrno)), unsafe.Sizeof(f.failedStepAndErrno))
	for {
		_, _, _ = syscall.RawSyscall(unix.SYS_EXIT_GROUP, 1, 0, 0)
	}
}
