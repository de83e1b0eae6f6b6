package dataplane

import (
	"fmt"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// NamespaceInode returns the inode number of the namespace that fd refers to. The number is unique while the namespace exists.
func NamespaceInode(fd int) (uint64, error) {
	var s unix.Stat_t
	if err := unix.Fstat(fd, &s); err != nil {
		return 0, fmt.Errorf("inspect a network namespace: %w", err)
	}
	return s.Ino, nil
}

// Namespaces opens the namespaces that a shell must enter, in order: the user and mount namespaces of process pid, then p's network namespace.
func (p *Place) Namespaces(pid int) (_ []*os.File, err error) {
	var opened []*os.File
	defer func() {
		if err != nil {
			for _, f := range opened {
				f.Close()
			}
		}
	}()
	proc := fmt.Sprintf("/proc/%d/", pid)
	paths := []string{proc + "ns/mnt", proc + "fd/" + strconv.Itoa(p.Descriptor)}
	own, err := os.Readlink("/proc/self/ns/user")
	if err != nil {
		return nil, err
	}
	if theirs, err := os.Readlink(proc + "ns/user"); err != nil {
		return nil, err
	} else if theirs != own { // setns fails for the user namespace that the caller is already in
		paths = append([]string{proc + "ns/user"}, paths...)
	}
	for _, path := range paths {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		opened = append(opened, f)
	}
	inode, err := NamespaceInode(int(opened[len(opened)-1].Fd()))
	if err == nil && inode != p.Inode {
		err = fmt.Errorf("%s no longer exists", p.Name)
	}
	return opened, err
}
