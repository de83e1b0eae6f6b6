package kindcluster

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"al.essio.dev/pkg/shellescape"
	"sigs.k8s.io/kind/pkg/cluster/nodes"
)

// shellPool runs scripts on one node, for callers that run many. An exec into a container costs far more CPU
// time than most scripts, so the pool keeps shells open for reuse. It is safe for concurrent use.
type shellPool struct {
	node nodes.Node

	mu         sync.Mutex
	idleShells []*shell
}

const shellIdleTimeout = 30 * time.Second

// run runs a script in a process of its own, and returns its standard output.
func (s *shellPool) run(ctx context.Context, script string) (string, error) {
	sh, err := s.take()
	if err != nil {
		return "", fmt.Errorf("node %s: %w", s.node, err)
	}
	stop := context.AfterFunc(ctx, sh.close)
	stdout, stderr, err := sh.run(script)
	if stop() && !sh.hasExited {
		s.put(sh)
	} else {
		sh.close()
	}
	if err != nil {
		err = fmt.Errorf("node %s: %w: %s", s.node, cmp.Or(ctx.Err(), err), strings.TrimSpace(stderr))
	}
	return stdout, err
}

func (s *shellPool) take() (*shell, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.idleShells) > 0 {
		sh := s.idleShells[len(s.idleShells)-1]
		s.idleShells = s.idleShells[:len(s.idleShells)-1]
		if sh.idleTimer.Stop() {
			return sh, nil
		}
	}
	return openShell(s.node)
}

func (s *shellPool) put(sh *shell) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sh.idleTimer = time.AfterFunc(shellIdleTimeout, sh.close)
	s.idleShells = append(s.idleShells, sh)
}

// close stops the idle shells. They also exit when this process does, because that closes their standard input.
func (s *shellPool) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, sh := range slices.Backward(s.idleShells) {
		sh.close()
	}
	s.idleShells = nil
}

// shell is a long-running sh on a node. After each script, it prints a random marker on stdout and stderr to delimit the output.
type shell struct {
	stdin          io.Writer
	stdout, stderr *bufio.Reader
	marker         string
	close          func()
	idleTimer      *time.Timer
	hasExited      bool
}

func openShell(node nodes.Node) (*shell, error) {
	commands, stdin, err := os.Pipe() // not io.Pipe: if stdin is not a file, Cmd.Run keeps waiting for input after the shell has exited
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	stdout, toStdout := io.Pipe()
	stderr, toStderr := io.Pipe()
	go func() {
		err := withoutCommandLine(node.CommandContext(ctx, "sh").SetStdin(commands).SetStdout(toStdout).SetStderr(toStderr).Run())
		commands.Close()
		toStdout.CloseWithError(cmp.Or(err, errors.New("the shell has ended")))
		toStderr.Close()
	}()
	return &shell{stdin: stdin, stdout: bufio.NewReader(stdout), stderr: bufio.NewReader(stderr), marker: rand.Text(), close: func() {
		stdin.Close()
		cancel()
		stdout.Close()
		stderr.Close()
	}}, nil
}

func (sh *shell) run(script string) (stdout, stderr string, err error) {
	var both sync.WaitGroup
	both.Go(func() { // ignore a write error, because the reads below then fail too
		fmt.Fprintf(sh.stdin, "\"$0\" -ec %s </dev/null; printf '\\n%[2]s%%d\\n' $?; printf '\\n%[2]s\\n' >&2\n", shellescape.Quote(script), sh.marker)
	})
	both.Go(func() { stderr, _, _ = sh.readToMarker(sh.stderr) })
	stdout, status, err := sh.readToMarker(sh.stdout)
	both.Wait()
	sh.hasExited = err != nil
	if !sh.hasExited && status != "0" {
		err = errors.New("exit status " + status)
	}
	return stdout, stderr, err
}

// readToMarker returns the output up to the marker, and the rest of the marker's line.
func (sh *shell) readToMarker(stream *bufio.Reader) (output, rest string, err error) {
	var lines strings.Builder
	for {
		line, err := stream.ReadString('\n')
		if err != nil {
			return lines.String() + line, "", err
		}
		if rest, found := strings.CutPrefix(line, sh.marker); found {
			return strings.TrimSuffix(lines.String(), "\n"), strings.TrimSpace(rest), nil
		}
		lines.WriteString(line)
	}
}
