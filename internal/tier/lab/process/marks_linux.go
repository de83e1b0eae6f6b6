package process

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"
)

// readProcessEnvironment returns the environment that a process started with. It retries an empty read, which happens briefly
// during execve. It does not retry for zombies and kernel threads, which have no executable and always read as empty.
func readProcessEnvironment(pid int) ([]byte, error) {
	const maxReads = 50
	dir := fmt.Sprintf("/proc/%d", pid)
	for read := 1; ; read++ {
		env, err := os.ReadFile(filepath.Join(dir, "environ"))
		if err != nil || len(env) > 0 || read == maxReads {
			return env, err
		}
		if _, err := os.Readlink(filepath.Join(dir, "exe")); err != nil {
			return nil, err
		}
		time.Sleep(time.Millisecond)
	}
}

// EndMarked kills the processes left by a lab's shells and custom commands, which would keep its namespaces alive.
func EndMarked(runDir string) error {
	marked, err := Marked(runDir)
	errs := []error{err}
	for _, i := range marked {
		errs = append(errs, i.End((*os.Process).Kill))
	}
	return errors.Join(errs...)
}

// Marked returns the processes whose LabVariable names runDir: those started by the lab's shells and custom commands.
func Marked(runDir string) (marked []Identity, err error) {
	processes, err := filepath.Glob("/proc/[0-9]*/environ")
	if err != nil {
		return nil, err
	}
	mark := []byte("\x00" + LabVariable + "=" + runDir + "\x00")
	for _, path := range processes {
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(path)))
		if err != nil || pid == os.Getpid() {
			continue
		}
		i := Identity{PID: pid}
		if i.Started, err = StartTime(pid); err != nil {
			continue // the process has exited
		}
		env, err := readProcessEnvironment(pid)
		if err != nil || !bytes.Contains(append([]byte{0}, env...), mark) {
			continue // skip a process that is unreadable or lacks this lab's environment variable
		}
		marked = append(marked, i)
	}
	return marked, nil
}
