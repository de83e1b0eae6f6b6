// Package allocator is the contract between the reference API server and an allocator of cluster IPs. To test your own allocator, set
// reference.Options.NewAllocator.
package allocator

import (
	"errors"
	"fmt"
	"net/netip"
)

// Allocator hands out the addresses of one range. All methods are safe for concurrent use.
type Allocator interface {
	// Allocate takes the address that the caller chose: "static" allocation. It returns ErrAllocated if the address is
	// taken and *NotInRangeError if it is not a usable address of the range.
	Allocate(netip.Addr) error
	// AllocateNext takes a free address that the allocator chooses: "dynamic" allocation. It returns ErrFull when none is free.
	AllocateNext() (netip.Addr, error)
	// Release makes an address free again. An address that is free or out of range is ignored.
	Release(netip.Addr)
	// Has reports whether the address is taken.
	Has(netip.Addr) bool
	// Free is the number of addresses that are not taken.
	Free() uint64
	// Prefix is the range.
	Prefix() netip.Prefix
}

// ErrAllocated says that a chosen address or port is in use.
var ErrAllocated = errors.New("it is already allocated")

// ErrFull says that no address or port is free.
var ErrFull = errors.New("range is full")

// NotInRangeError says that an address is not one of the usable addresses of a range.
type NotInRangeError struct{ Prefix netip.Prefix }

func (e *NotInRangeError) Error() string {
	return fmt.Sprintf("it is not a usable address of the range %s", e.Prefix)
}
