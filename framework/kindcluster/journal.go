package kindcluster

import (
	"fmt"
	"strings"
	"sync"

	"sigs.k8s.io/kind/pkg/log"
)

// journal is a kind logger that prints nothing. It remembers the current stage for error messages. Safe for concurrent use.
type journal struct {
	mu    sync.Mutex
	stage string

	hooks []func(stage string) // kind waits for them at the start of each stage
}

var _ log.Logger = (*journal)(nil)

func (*journal) Warn(string)           {}
func (*journal) Warnf(string, ...any)  {}
func (*journal) Error(string)          {}
func (*journal) Errorf(string, ...any) {}

// V implements log.Logger: stages are of level 0.
func (j *journal) V(level log.Level) log.InfoLogger {
	if level > 0 {
		return log.NoopInfoLogger{}
	}
	return stages{j}
}

type stages struct{ journal *journal }

func (stages) Enabled() bool                      { return true }
func (s stages) Infof(format string, args ...any) { s.Info(fmt.Sprintf(format, args...)) }

// Info records the start of a stage, such as " • Preparing nodes 📦  ...". It ignores the lines for success (" ✓ ") and failure (" ✗ ").
func (s stages) Info(message string) {
	text, begun := strings.CutPrefix(strings.TrimSpace(message), "•")
	if !begun {
		return
	}
	text = strings.TrimSpace(strings.Map(func(r rune) rune {
		if r > 0x7e { // emoji
			return -1
		}
		return r
	}, strings.TrimRight(text, " .")))
	for _, hook := range s.journal.hooks {
		hook(text)
	}
	s.journal.mu.Lock()
	defer s.journal.mu.Unlock()
	s.journal.stage = text
}

// Stages of kind. The first follows the creation of its network, and the second the start of the node containers.
const (
	preparingNodes       = "Preparing nodes"
	writingConfiguration = "Writing configuration"
)

// before has kind call f at the start of a stage.
func (j *journal) before(stage string, f func()) {
	j.hooks = append(j.hooks, func(begun string) {
		if begun == stage {
			f()
		}
	})
}

// last returns the most recently started stage, or "".
func (j *journal) last() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.stage
}
