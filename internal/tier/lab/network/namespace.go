//go:build linux

// Package network builds a lab's network from namespaces: nodes on a bridge, pods behind their nodes, and external clients.
// Start at NewFabric. The namespaces are unnamed, so the kernel removes them when the process that holds them exits.
package network

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"
)

// Namespace is a network namespace, held by a file descriptor. Its methods are safe for concurrent use.
type Namespace struct {
	handle        netns.NsHandle
	netlinkHandle *netlink.Handle // nil once the namespace is closed
	closeMu       sync.RWMutex
	cgroup        *cgroup // holds the namespace's threads and processes; nil means this process's cgroup
}

// newNamespace creates a network namespace, sets the given sysctls in it, and brings up its loopback interface.
func newNamespace(sysctls ...map[string]string) (_ *Namespace, err error) {
	n := &Namespace{handle: netns.None()}
	defer func() {
		if err != nil {
			n.Close()
		}
	}()
	err = runOnLockedThread(func() error {
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("create a network namespace: %w", err)
		}
		if n.handle, err = netns.Get(); err != nil {
			return err
		}
		return setSysctls(sysctls...)
	})
	if err != nil {
		return nil, err
	}
	if n.netlinkHandle, err = netlink.NewHandleAt(n.handle, unix.NETLINK_ROUTE); err != nil {
		return nil, fmt.Errorf("open netlink in a network namespace: %w", err)
	}
	return n, n.setLinkUp("lo")
}

// setSysctls writes sysctls in the calling thread's network namespace. It skips those that the kernel does not have.
func setSysctls(sets ...map[string]string) error {
	for _, set := range sets {
		for name, value := range set {
			err := os.WriteFile(filepath.Join("/proc/sys", name), []byte(value), 0)
			if err != nil && !os.IsNotExist(err) {
				return fmt.Errorf("set sysctl %s: %w", name, err)
			}
		}
	}
	return nil
}

// processNamespace is the network namespace of every thread that is not locked to a goroutine.
var processNamespace = sync.OnceValues(netns.Get)

// runOnLockedThread runs f on a locked OS thread, which f may move to another namespace or cgroup. It then restores the thread's
// namespace and calls each function in restore. If restoring fails, the thread is discarded.
func runOnLockedThread(f func() error, restore ...func() error) error {
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		origin, err := processNamespace()
		if err != nil {
			done <- err
			return
		}
		err = f()
		lost := netns.Set(origin) != nil
		for _, b := range restore {
			lost = b() != nil || lost
		}
		if !lost {
			runtime.UnlockOSThread() // a thread that could not be restored stays locked, so the runtime discards it
		}
		done <- err
	}()
	return <-done
}

// Do runs f on a thread in the namespace. The sockets that f opens and the processes that it starts stay in the namespace.
func (n *Namespace) Do(f func() error) error {
	return runOnLockedThread(func() error {
		if err := netns.Set(n.handle); err != nil {
			return fmt.Errorf("enter a network namespace: %w", err)
		}
		if err := n.cgroup.enter(); err != nil {
			return err
		}
		return f()
	}, n.cgroup.leave)
}

// Enter moves the calling thread, which must be locked, into the namespace. It returns a function that moves it back.
func (n *Namespace) Enter() (leave func() error, err error) {
	origin, err := netns.Get()
	if err != nil {
		return nil, err
	}
	if err := netns.Set(n.handle); err != nil {
		origin.Close()
		return nil, fmt.Errorf("enter a network namespace: %w", err)
	}
	leave = func() error {
		defer origin.Close()
		return errors.Join(netns.Set(origin), n.cgroup.leave())
	}
	if err := n.cgroup.enter(); err != nil {
		return nil, errors.Join(err, leave())
	}
	return leave, nil
}

// Cgroup returns the cgroup v2 directory of the namespace's threads and processes, or "" if they share this process's
// cgroup.
func (n *Namespace) Cgroup() string {
	if n.cgroup == nil {
		return ""
	}
	return n.cgroup.path
}

// Descriptor returns the file descriptor that keeps the namespace alive.
func (n *Namespace) Descriptor() int { return int(n.handle) }

// Close closes the namespace's descriptors. The kernel removes the namespace when its last process and socket are gone.
func (n *Namespace) Close() {
	n.closeMu.Lock()
	defer n.closeMu.Unlock()
	if n.netlinkHandle != nil {
		n.netlinkHandle.Close()
		n.netlinkHandle = nil
	}
	if n.handle.IsOpen() {
		n.handle.Close()
	}
}

func (n *Namespace) setLinkUp(name string) error {
	l, err := n.linkByName(name)
	if err != nil {
		return fmt.Errorf("interface %s: %w", name, err)
	}
	if err := n.withNetlink(func(h *netlink.Handle) error { return h.LinkSetUp(l) }); err != nil {
		return fmt.Errorf("set interface %s up: %w", name, err)
	}
	return nil
}
