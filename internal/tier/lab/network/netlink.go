//go:build linux

package network

import (
	"errors"

	"github.com/vishvananda/netlink"
)

var errClosed = errors.New("the network namespace has been removed")

// netlink calls f with the namespace's netlink handle, and keeps it open meanwhile. Never use the handle in another
// way: once closed, it acts on the namespace of the calling thread, where the same index is another interface.
func (n *Namespace) netlink(f func(*netlink.Handle) error) error {
	n.closing.RLock()
	defer n.closing.RUnlock()
	if n.links == nil {
		return errClosed
	}
	return f(n.links)
}

func (n *Namespace) linkByName(name string) (l netlink.Link, err error) {
	err = n.netlink(func(h *netlink.Handle) (err error) {
		l, err = h.LinkByName(name)
		return err
	})
	return l, err
}

func (n *Namespace) addLink(l netlink.Link) error {
	return n.netlink(func(h *netlink.Handle) error { return h.LinkAdd(l) })
}

func (n *Namespace) deleteLink(l netlink.Link) error {
	return n.netlink(func(h *netlink.Handle) error { return h.LinkDel(l) })
}
