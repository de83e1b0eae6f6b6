package isolation

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/service-conformance/conformance/internal/tier/lab/network"
	"github.com/service-conformance/conformance/internal/tier/lab/process"
	"github.com/service-conformance/conformance/internal/util/scratch"
)

// Variable is the name of the environment variable that marks a process as started by Isolate.
const Variable = "CONFORMANCE_LAB_ISOLATED"

// StayMark is the value of CONFORMANCE_LAB_ISOLATED in the daemon of a persistent lab.
const StayMark = "stay"

// isolationTestMode is the value of CONFORMANCE_LAB_ISOLATED in the child process that tests whether namespaces work; see Works.
const isolationTestMode = "test"

// Isolated reports whether this process runs in network and mount namespaces of its own, where a data plane can be built.
func Isolated() bool { return os.Getenv(Variable) != "" }

// Isolate re-executes this program with the same arguments in new network and mount namespaces. For a non-root user it
// adds a user namespace in which the child is root. It returns the child's exit code. The child dies with this process,
// and the kernel then removes everything in the namespaces. Signals are forwarded to the child; a terminal sends its
// signals to both processes. An error means that the child could not start or was killed by a signal. Use Works to test
// beforehand whether the machine allows such namespaces.
func Isolate(signals <-chan os.Signal) (code int, err error) {
	cmd := Command(os.Args[1:], "1")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	if err := process.OnSpawner(cmd.Start); err != nil {
		return 0, fmt.Errorf("start the lab in namespaces: %w", err)
	}
	Started.Store(cmd.Process)
	defer Started.Store(nil)
	done := make(chan struct{})
	defer close(done)
	go PassSignals(signals, cmd.Process, done)
	err = cmd.Wait()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) && exit.Exited() {
		return exit.ExitCode(), nil
	}
	if err != nil {
		err = errors.Join(fmt.Errorf("the lab process was terminated: %w", err), process.SweepIn(os.TempDir()))
		_, _ = scratch.Sweep()
	}
	return 0, err
}

// Started is the re-executed child that this process is waiting for, or nil.
var Started atomic.Pointer[os.Process]

// killIsolatedChild kills the child process that Isolate is waiting for, and removes its leftover processes and files.
func killIsolatedChild() {
	p := Started.Load()
	if p == nil {
		return
	}
	if started, err := process.StartTime(p.Pid); err == nil {
		_ = process.Identity{PID: p.Pid, Started: started}.End((*os.Process).Kill)
	}
	_ = process.SweepIn(os.TempDir())
	_, _ = scratch.Sweep()
}

// PassSignals forwards signals to a process until the done channel is closed.
func PassSignals(signals <-chan os.Signal, to *os.Process, done <-chan struct{}) {
	for {
		select {
		case s := <-signals:
			_ = to.Signal(s)
		case <-done:
			return
		}
	}
}

// Command returns a command that runs this program in new namespaces, with CONFORMANCE_LAB_ISOLATED set to the given mode.
func Command(args []string, mode string) *exec.Cmd {
	cmd := exec.Command("/proc/self/exe", args...)
	cmd.Args[0] = os.Args[0]
	cmd.Env = append(os.Environ(), Variable+"="+mode)
	attr := &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWNET | unix.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	if os.Geteuid() != 0 {
		attr.Cloneflags |= unix.CLONE_NEWUSER
		attr.UidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Geteuid(), Size: 1}}
		attr.GidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getegid(), Size: 1}}
	}
	cmd.SysProcAttr = attr
	return cmd
}

// isolationTestTimeout is how long the function Works waits for its child. It is long, because programs start slowly under load or in User-mode Linux.
const isolationTestTimeout = 5 * time.Minute

// Works returns nil if a lab can be isolated. It builds a small network, because some systems allow creating namespaces but not configuring them.
func Works() error {
	ctx, cancel := context.WithTimeout(context.Background(), isolationTestTimeout)
	defer cancel()
	cmd := Command(nil, isolationTestMode)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	if err := process.OnSpawner(cmd.Start); err != nil {
		return fmt.Errorf("this user cannot create network namespaces (%w): %s", err, namespacePermissionHint(os.Geteuid()))
	}
	stop := context.AfterFunc(ctx, func() { _ = cmd.Process.Kill() })
	defer stop()
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("this user can create namespaces but cannot configure them (%s): %s", strings.TrimSpace(stderr.String()), namespacePermissionHint(os.Geteuid()))
	}
	return nil
}

func namespacePermissionHint(euid int) string {
	if euid == 0 {
		return "in a container, add the SYS_ADMIN and NET_ADMIN capabilities (docker run --privileged); otherwise check the sysctls user.max_net_namespaces and user.max_mnt_namespaces"
	}
	return "run as root, or allow user namespaces " +
		"(sysctls kernel.unprivileged_userns_clone, user.max_user_namespaces, kernel.apparmor_restrict_unprivileged_userns)"
}

// Prepare finishes setting up a process that runs in the lab's namespaces; main calls it first. It exits instead of returning in two cases: in the child that
// Works starts to test the namespaces, and in the daemon of a persistent lab, which exits with the code that the callback returns.
func Prepare(runDaemon func(prepared error) (code int)) error {
	if !Isolated() {
		return dieWithParent()
	}
	err := errors.Join(prepareMounts(), network.SetLoopbackUp())
	if os.Getenv(Variable) == isolationTestMode {
		if err == nil {
			err = buildTestNetwork()
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	if os.Getenv(Variable) == StayMark {
		os.Exit(runDaemon(err))
	}
	return err
}

// prepareMounts gives the process a private /run, where iptables keeps its lock file, and makes the host-wide sysctls read-only.
func prepareMounts() error {
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("make the mounts private: %w", err)
	}
	if err := unix.Mount("tmpfs", "/run", "tmpfs", 0, "mode=0755"); err != nil {
		return fmt.Errorf("mount a tmpfs on /run: %w", err)
	}
	return protectHostSysctls()
}

// protectHostSysctls makes the sysctls that are not per network namespace read-only. A proxy may write them on a dedicated
// node, but here they would affect the whole host.
func protectHostSysctls() error {
	for _, dir := range []string{"/proc/sys/kernel", "/proc/sys/vm", "/proc/sys/fs"} {
		if err := unix.Mount(dir, dir, "", unix.MS_BIND|unix.MS_REC, ""); err != nil {
			return fmt.Errorf("protect %s: %w", dir, err)
		}
		if err := unix.Mount("", dir, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY|unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, ""); err != nil {
			return fmt.Errorf("protect %s: %w", dir, err)
		}
	}
	return nil
}

// buildTestNetwork builds a node with a pod. Both disappear when the test process exits.
func buildTestNetwork() error {
	f, err := network.NewFabric()
	if err != nil {
		return err
	}
	n, err := f.AddNode()
	if err != nil {
		return err
	}
	_, err = n.AddPod()
	return err
}
