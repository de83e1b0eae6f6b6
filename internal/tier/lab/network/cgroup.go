//go:build linux

package network

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/gofrs/flock"
	"golang.org/x/sys/unix"
)

// A cgroup holds the threads and processes of one node and its pods, so that the eBPF programs that a proxy attaches to
// it (socket-level load balancing) affect only that node's sockets. It is a threaded cgroup v2, because threads of a
// single process open the sockets of all pods.
type cgroup struct {
	path string
	lock *flock.Flock // a lock on path, held while this process lives
}

const cgroupPrefix = "conformance-lab-"

// newCgroup creates a child of this process's cgroup. It returns nil if there is no cgroup v2, if the parent belongs to
// another user (as without root), or if the parent has resource controllers enabled that rule out threaded children.
func newCgroup() *cgroup {
	own, err := processCgroupDir()
	if err != nil {
		return nil
	}
	removeStaleCgroups(own)
	path, err := os.MkdirTemp(own, cgroupPrefix+"*")
	if err != nil {
		return nil
	}
	c := &cgroup{path: path}
	createdCgroups.Store(path, nil)
	if c.lock, err = lockDir(path); err == nil {
		err = os.WriteFile(filepath.Join(path, "cgroup.type"), []byte("threaded"), 0)
	}
	if err == nil {
		err = runOnLockedThread(c.enter, c.leave)
	}
	if err != nil {
		c.remove()
		return nil
	}
	return c
}

// lockDir locks a directory, or fails if another process holds the lock.
func lockDir(path string) (*flock.Flock, error) {
	f := flock.New(path, flock.SetFlag(os.O_RDONLY))
	ok, err := f.TryLock()
	if err == nil && !ok {
		err = fmt.Errorf("another process holds %s", path)
	}
	if err != nil {
		return nil, err
	}
	return f, nil
}

// enter moves the calling thread, and the processes that it starts from now on, into the cgroup. It does nothing if c is nil.
func (c *cgroup) enter() error {
	if c == nil {
		return nil
	}
	if err := moveThreadToCgroup(c.path); err != nil {
		return fmt.Errorf("enter the cgroup of a node: %w", err)
	}
	return nil
}

func (c *cgroup) leave() error {
	if c == nil {
		return nil
	}
	own, err := processCgroupDir()
	if err != nil {
		return err
	}
	if err := moveThreadToCgroup(own); err != nil {
		return fmt.Errorf("leave the cgroup of a node: %w", err)
	}
	return nil
}

// remove removes the cgroup. If the cgroup still has members, it stays until a later lab cleans it up.
func (c *cgroup) remove() {
	if c == nil {
		return
	}
	if err := unix.Rmdir(c.path); err == nil {
		createdCgroups.Delete(c.path)
	}
	if c.lock != nil {
		_ = c.lock.Close() // only releases the lock, so an error does not matter
	}
}

var createdCgroups sync.Map

// Cgroups returns the paths of the cgroups that this process has created and not yet removed.
func Cgroups() (paths []string) {
	createdCgroups.Range(func(path, _ any) bool {
		paths = append(paths, path.(string))
		return true
	})
	slices.Sort(paths)
	return paths
}

func moveThreadToCgroup(path string) error {
	return os.WriteFile(filepath.Join(path, "cgroup.threads"), []byte("0"), 0)
}

// processCgroupDir returns the directory of the cgroup v2 that this process started in.
var processCgroupDir = sync.OnceValues(func() (string, error) {
	mounted, err := cgroupMountPoint("/proc/self/mountinfo")
	if err != nil {
		return "", err
	}
	b, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(string(b)) {
		if path, found := strings.CutPrefix(line, "0::"); found {
			return filepath.Join(mounted, strings.TrimSpace(path)), nil
		}
	}
	return "", errors.New("this process is not in a cgroup v2 hierarchy")
})

// cgroupMountPoint returns the mount point of the root of the cgroup v2 hierarchy (proc_pid_mountinfo(5)).
func cgroupMountPoint(mountinfo string) (string, error) {
	f, err := os.Open(mountinfo)
	if err != nil {
		return "", err
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		mount, kind, found := strings.Cut(lines.Text(), " - ")
		fields := strings.Fields(mount)
		if found && strings.HasPrefix(kind, "cgroup2 ") && len(fields) > 4 && fields[3] == "/" {
			return fields[4], nil
		}
	}
	if err := lines.Err(); err != nil {
		return "", err
	}
	return "", errors.New("cgroup v2 is not mounted")
}

// removeStaleCgroups removes the cgroups of labs whose process was killed.
func removeStaleCgroups(own string) {
	left, err := filepath.Glob(filepath.Join(own, cgroupPrefix+"*"))
	if err != nil {
		return
	}
	for _, path := range left {
		if f, err := lockDir(path); err == nil { // a running lab keeps its cgroups locked
			_ = unix.Rmdir(path)
			_ = f.Close()
		}
	}
}
