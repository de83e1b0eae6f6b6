// Package embedded holds the standalone agent, a static Linux binary that `make build` and `make release` embed. The whole
// program can also act as the agent, but its image is ten times as large. `go install` and `go build` embed no agent.
package embedded

import (
	"compress/gzip"
	"embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

//go:embed programs
var programs embed.FS

// ErrNone means that this program embeds no agent for the architecture.
var ErrNone = errors.New("this binary has no embedded agent")

const (
	agentFilePrefix = "agent-linux-"
	agentFileSuffix = ".gz"
)

// Architectures returns the sorted GOARCH values for which an agent is embedded.
func Architectures() []string {
	var found []string
	entries, err := fs.ReadDir(programs, "programs")
	if err != nil {
		return nil
	}
	for _, e := range entries {
		if rest, ok := strings.CutPrefix(e.Name(), agentFilePrefix); ok && strings.HasSuffix(rest, agentFileSuffix) {
			found = append(found, strings.TrimSuffix(rest, agentFileSuffix))
		}
	}
	return found
}

// Write puts the agent for an architecture into dir and returns its path. The error is ErrNone if no such agent is embedded.
func Write(dir, architecture string) (path string, err error) {
	packed, err := programs.Open("programs/" + agentFilePrefix + architecture + agentFileSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		return "", ErrNone
	}
	if err != nil {
		return "", err
	}
	defer packed.Close()
	return unpackAgent(dir, architecture, packed)
}

func unpackAgent(dir, architecture string, packed io.Reader) (path string, err error) {
	unpacked, err := gzip.NewReader(packed)
	if err != nil {
		return "", fmt.Errorf("read the agent for %s: %w", architecture, err)
	}
	path = filepath.Join(dir, "conformance-agent-"+architecture)
	file, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o755)
	if err != nil {
		return "", err
	}
	_, err = io.Copy(file, unpacked) //nolint:gosec // the build made it; the sum at its end is checked
	if err = errors.Join(err, file.Close()); err != nil {
		return "", fmt.Errorf("write the agent for %s: %w", architecture, err)
	}
	return path, nil
}
