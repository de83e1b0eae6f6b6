package kindcluster

import (
	"fmt"
	"strings"
	"sync"

	"sigs.k8s.io/kind/pkg/log"
)

// stageLogger is a kind logger that prints nothing. It remembers kind's current stage, such as "Preparing nodes", for error messages.
// It is safe for concurrent use.
type stageLogger struct {
	mu    sync.Mutex
	stage string

	hooks []func(stage string) // called at the start of each stage, while kind waits
}

var _ log.Logger = (*stageLogger)(nil)

func (*stageLogger) Warn(string)           {}
func (*stageLogger) Warnf(string, ...any)  {}
func (*stageLogger) Error(string)          {}
func (*stageLogger) Errorf(string, ...any) {}

// V implements log.Logger. kind logs its stages at level 0, so all other levels are discarded.
func (l *stageLogger) V(level log.Level) log.InfoLogger {
	if level > 0 {
		return log.NoopInfoLogger{}
	}
	return stageInfoLogger{l}
}

type stageInfoLogger struct{ logger *stageLogger }

func (stageInfoLogger) Enabled() bool                      { return true }
func (s stageInfoLogger) Infof(format string, args ...any) { s.Info(fmt.Sprintf(format, args...)) }

// Info records the start of a stage, such as " • Preparing nodes 📦  ...". It ignores the lines for success (" ✓ ") and failure (" ✗ ").
func (s stageInfoLogger) Info(message string) {
	text, begun := strings.CutPrefix(strings.TrimSpace(message), "•")
	if !begun {
		return
	}
	text = strings.TrimSpace(strings.Map(func(r rune) rune {
		if r > 0x7e { // drop emoji and all other non-ASCII characters
			return -1
		}
		return r
	}, strings.TrimRight(text, " .")))
	for _, hook := range s.logger.hooks {
		hook(text)
	}
	s.logger.mu.Lock()
	defer s.logger.mu.Unlock()
	s.logger.stage = text
}

// Stages that kind logs. "Preparing nodes" starts after kind has created its network, and "Writing configuration" after the node containers run.
const (
	stagePreparingNodes       = "Preparing nodes"
	stageWritingConfiguration = "Writing configuration"
)

func (l *stageLogger) onStageStart(stage string, f func()) {
	l.hooks = append(l.hooks, func(begun string) {
		if begun == stage {
			f()
		}
	})
}

func (l *stageLogger) currentStage() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.stage
}
