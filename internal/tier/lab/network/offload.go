//go:build linux

package network

import (
	"fmt"
	"unsafe"

	"golang.org/x/sys/unix"
)

// disableChecksumOffload turns off checksum offload on an interface of this thread's namespace (ethtool -K NAME tx off). By
// default a veth pair omits checksums, because its packets cannot be corrupted. An XDP or tc program that rewrites
// packets on the node would then adjust a checksum that was never computed.
func disableChecksumOffload(name string) error {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	value := struct{ command, data uint32 }{command: unix.ETHTOOL_STXCSUM}
	request := struct { // ifreq of netdevice(7)
		name [unix.IFNAMSIZ]byte
		data unsafe.Pointer
		_    [16]byte
	}{data: unsafe.Pointer(&value)}
	copy(request.name[:unix.IFNAMSIZ-1], name)
	_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(socket), unix.SIOCETHTOOL, uintptr(unsafe.Pointer(&request)))
	if errno != 0 {
		return fmt.Errorf("switch checksum offload off: %w", errno)
	}
	return nil
}
