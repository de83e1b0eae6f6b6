package lab

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/tier/lab/process"
	"github.com/service-conformance/conformance/internal/tier/lab/programs"
)

// Log describes the saved log of a lab process.
type Log struct {
	// File is the base name of the log file.
	File string
	// Died describes how the process exited, if it exited unexpectedly.
	Died error
}

// Program returns the name of the process that wrote the log, such as proxy-node-1 or etcd-123.
func (l *Log) Program() string { return strings.TrimSuffix(l.File, ".log") }

// BearsAll reports whether every check depends on the process that wrote the log. That is true of etcd, which all API servers of a lab share.
func (l *Log) BearsAll() bool { return strings.HasPrefix(l.File, string(programs.Etcd)) }

// OnEnd registers f to be called whenever a process exits unexpectedly. Passing nil removes the callback.
func (l *Lab) OnEnd(f func(Log)) {
	l.onExitMu.Lock()
	defer l.onExitMu.Unlock()
	l.onUnexpectedExit = f
}

func (l *Lab) notifyUnexpectedExit(p *process.Process) {
	l.onExitMu.Lock()
	defer l.onExitMu.Unlock()
	if l.onUnexpectedExit != nil {
		l.onUnexpectedExit(Log{File: filepath.Base(p.Log), Died: p.DiedError()})
	}
}

// KeepLogs copies the logs of custom commands (see ProxyOptions and ServerOptions) and of processes that exited
// unexpectedly into a directory, which it creates if there is a log to copy. Call it before Close, which removes the logs.
func (l *Lab) KeepLogs(folder string) ([]Log, error) {
	l.mu.Lock()
	dir := l.Dir
	l.mu.Unlock()
	if dir == nil {
		return nil, nil
	}
	var kept []Log
	var errs []error
	for _, p := range dir.Processes() {
		if !p.Foreign && !p.Died() {
			continue
		}
		k := Log{File: filepath.Base(p.Log)}
		if p.Died() && !p.Recovered() {
			k.Died = p.DiedError()
		}
		i := slices.IndexFunc(kept, func(other Log) bool { return other.File == k.File })
		if i < 0 {
			errs = append(errs, CopyFile(p.Log, filepath.Join(folder, k.File)))
			kept = append(kept, k)
		} else if kept[i].Died == nil {
			kept[i].Died = k.Died
		}
	}
	return kept, errors.Join(errs...)
}

// CopyFile copies a file, and creates the destination's directory if it is missing.
func CopyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	out, err := os.Create(to)
	if err != nil {
		return err
	}
	if _, err = io.Copy(out, in); err != nil {
		err = fmt.Errorf("copy %s: %w", from, err)
	}
	return errors.Join(err, out.Close())
}
