//go:build unix

package cli

import "golang.org/x/sys/unix"

var outputFDs = []int{unix.Stdout, unix.Stderr}

// pipeClosed reports whether one of the files is a pipe without a reader. SIGPIPE alone does not prove that: once a
// program handles the signal, it also gets it for every broken connection.
func pipeClosed(files ...int) bool {
	for _, fd := range files {
		looked := []unix.PollFd{{Fd: int32(fd)}}
		if n, err := unix.Poll(looked, 0); err == nil && n > 0 && looked[0].Revents&unix.POLLERR != 0 {
			return true
		}
	}
	return false
}
