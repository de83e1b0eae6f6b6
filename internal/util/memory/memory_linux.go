// Package memory tells how much memory new processes can use, and for how long processes have waited for memory or a CPU.
package memory

import (
	"os"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
)

// Available is how many bytes new processes can use before the system swaps or kills. It is the kernel's own estimate, or less
// where a control group limits this process. ok is false if the system does not tell.
func Available() (bytes int64, ok bool) {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return 0, false
	}
	info, err := proc.Meminfo()
	if err != nil || info.MemAvailableBytes == nil {
		return 0, false
	}
	available := int64(*info.MemAvailableBytes)
	// The files of control groups v2 as seen inside a container; absent at the root of the hierarchy.
	if limit, ok := readNumber("/sys/fs/cgroup/memory.max"); ok {
		used, _ := readNumber("/sys/fs/cgroup/memory.current")
		available = min(available, limit-used)
	}
	return max(available, 0), true
}

func readNumber(path string) (int64, bool) {
	b, err := os.ReadFile(path)
	if err != nil {
		return 0, false
	}
	n, err := strconv.ParseInt(strings.TrimSpace(string(b)), 10, 64) // "max" is no number and no limit
	return n, err == nil
}
