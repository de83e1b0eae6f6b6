//go:build linux

package network

import (
	"errors"

	"github.com/vishvananda/netlink"
)

var errNamespaceClosed = errors.New("the network namespace has been removed")

// withNetlink calls f with the namespace's netlink handle, and keeps the handle open during the call. Never use the handle directly: a closed
// handle acts on the calling thread's namespace, and so could change an unrelated interface with the same index.
func (n *Namespace) withNetlink(f func(*netlink.Handle) error) error {
	n.closeMu.RLock()
	defer n.closeMu.RUnlock()
	if n.netlinkHandle == nil {
		return errNamespaceClosed
	}
	return f(n.netlinkHandle)
}

func (n *Namespace) linkByName(name string) (l netlink.Link, err error) {
	err = n.withNetlink(func(h *netlink.Handle) (err error) {
		l, err = h.LinkByName(name)
		return err
	})
	return l, err
}

func (n *Namespace) addLink(l netlink.Link) error {
	return n.withNetlink(func(h *netlink.Handle) error { return h.LinkAdd(l) })
}

func (n *Namespace) deleteLink(l netlink.Link) error {
	return n.withNetlink(func(h *netlink.Handle) error { return h.LinkDel(l) })
}
