//go:build !linux

package process

import "time"

func cpuTimeOf(int) time.Duration { return 0 }
