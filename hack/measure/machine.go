//go:build linux

package main

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"
)

// Machine describes the hardware and software of a measurement.
type Machine struct {
	Processor string `json:"processor"`
	Cores     int    `json:"cores"`
	// Memory is in GiB, rounded.
	Memory int    `json:"memory"`
	Kernel string `json:"kernel"`
	Go     string `json:"go"`
}

// thisMachine describes this machine from /proc, as far as that is available.
func thisMachine() Machine {
	m := Machine{Cores: runtime.NumCPU(), Go: runtime.Version(), Processor: runtime.GOARCH}
	if line := findInFile("/proc/cpuinfo", `(?m)^model name\s*: (.*)$`); line != "" {
		m.Processor = line
	}
	if kib, err := strconv.Atoi(findInFile("/proc/meminfo", `(?m)^MemTotal:\s*([0-9]+) kB$`)); err == nil {
		m.Memory = (kib + 1<<19) >> 20
	}
	m.Kernel = runtime.GOOS
	if release := findInFile("/proc/sys/kernel/osrelease", `^([0-9]+\.[0-9]+)`); release != "" {
		m.Kernel = "Linux " + release
	}
	return m
}

func (m Machine) String() string {
	return fmt.Sprintf("%s, %d cores, %d GiB of memory", m.Processor, m.Cores, m.Memory)
}

// findInFile returns the first capture group of the first match of pattern in the file, or "".
func findInFile(path, pattern string) string {
	text, err := os.ReadFile(path)
	if err != nil {
		return ""
	}
	match := regexp.MustCompile(pattern).FindSubmatch(text)
	if match == nil {
		return ""
	}
	return strings.TrimSpace(string(match[1]))
}

// machineCPUSeconds returns the machine's total CPU time since boot in seconds, or 0 without /proc.
func machineCPUSeconds() float64 {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return 0
	}
	stat, _ := proc.Stat() // zero on an error
	cpu := stat.CPUTotal
	return cpu.User + cpu.Nice + cpu.System + cpu.IRQ + cpu.SoftIRQ
}

const utilizationPeriod = 3 * time.Second

// measureUtilization samples the machine's CPU utilization for utilizationPeriod. The result is between 0 and 1.
func measureUtilization() float64 {
	worked := machineCPUSeconds()
	time.Sleep(utilizationPeriod)
	return (machineCPUSeconds() - worked) / utilizationPeriod.Seconds() / float64(runtime.NumCPU())
}
