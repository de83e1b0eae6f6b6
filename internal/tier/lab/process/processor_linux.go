package process

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"time"
)

// clockTick is the unit of times in proc_pid_stat(5). Linux always reports 100 ticks a second, whatever its internal rate.
const clockTick = 10 * time.Millisecond

// cpuTimeOf returns the CPU time of a process and the children that it waited for, or zero if it has exited.
func cpuTimeOf(pid int) time.Duration {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0
	}
	// Skip the process name, which may contain spaces and ")". The CPU times are fields 14 to 17 of the file.
	fields := bytes.Fields(b[bytes.LastIndexByte(b, ')')+1:])
	if len(fields) < 15 {
		return 0
	}
	var ticks int
	for _, field := range fields[11:15] {
		n, _ := strconv.Atoi(string(field))
		ticks += n
	}
	return time.Duration(ticks) * clockTick
}
