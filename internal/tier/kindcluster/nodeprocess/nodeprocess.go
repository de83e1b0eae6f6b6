// Package nodeprocess finds the components that run on a kind node, and starts copies of them. It looks at processes rather than
// manifests, so it does not matter how a component was installed.
package nodeprocess

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"al.essio.dev/pkg/shellescape"
)

// Shell runs a script on a node with `sh -e`, and returns its standard output.
type Shell func(ctx context.Context, script string) (string, error)

// FindPID defines the shell function find_pid, which prints the PID of a component, or nothing. It finds a control plane component by its
// port, because a custom binary can have any name and may run more than once. It finds other components by name and picks the lowest PID,
// because a forked child keeps its parent's name until exec, and `pidof -s` would return that child.
const FindPID = `listener() { ss -Hltnp "sport = :$1" | sed -n 's/.*pid=\([0-9]*\).*/\1/p' | head -n 1 | grep .; }
lowest() { low=$1; for p; do test $p -ge $low || low=$p; done; echo $low; }
find_pid() {
	case $1 in
	kube-apiserver) listener 6443 ;;
	kube-controller-manager) listener 10257 || lowest $(pidof $1) ;;
	*) lowest $(pidof $1) ;;
	esac || true
}
`

// Mount is a bind mount of a path on the node into a container.
type Mount struct{ HostPath, ContainerPath string }

// Snapshot records how a running process was started, so that a copy of it can be started.
type Snapshot struct {
	// Executable is the path of the binary in the container, and Args are its arguments.
	Executable string
	Args       []string

	rootfs, workingDir string
	env                []string
	mounts             []Mount
}

// snapshotScript copies the root file system and the binary of $component to $dir. It prints NUL-terminated fields: the container's
// status, the executable, the working directory, the length of the command line, the command line and the environment.
// The binary is copied separately, because the file on a mounted volume may since have been replaced.
const snapshotScript = FindPID + `fail() { echo "$*" >&2; exit 1; }
tries=0
until pid=$(find_pid $component) && test -n "$pid"; do
	tries=$((tries+1)); test $tries -lt 300 || fail 'it is not running'; sleep 0.2
done
container=$(grep -oE '[0-9a-f]{64}' /proc/$pid/cgroup | tail -n 1)
test -n "$container" && crictl inspect "$container" 2>/dev/null || fail "$(readlink /proc/$pid/exe) does not run in a pod; install it as a static pod"
rm -rf "$dir"
mkdir -p "$dir"
cp -ax /proc/$pid/root/. "$dir/rootfs"
cp /proc/$pid/exe "$dir/binary"
printf '\0%s\0%s\0%s\0' "$(readlink /proc/$pid/exe)" "$(readlink /proc/$pid/cwd)" "$(tr -cd '\0' </proc/$pid/cmdline | wc -c)"
cat /proc/$pid/cmdline /proc/$pid/environ
`

// Take takes a snapshot of a component, and keeps its files in dir on the node. The caller removes dir.
func Take(ctx context.Context, sh Shell, component, dir string) (*Snapshot, error) {
	out, err := sh(ctx, "component="+shellescape.Quote(component)+" dir="+shellescape.Quote(dir)+"\n"+snapshotScript)
	var s *Snapshot
	if err == nil {
		s, err = parseSnapshot(out, dir)
	}
	if err != nil {
		return nil, fmt.Errorf("copy the cluster's %s: %w", component, err)
	}
	return s, nil
}

func parseSnapshot(out, dir string) (*Snapshot, error) {
	const header = 4
	fields, words := strings.Split(strings.TrimSuffix(out, "\x00"), "\x00"), 0
	if len(fields) > header {
		_, _ = fmt.Sscan(fields[header-1], &words) // on error, words stays 0, which is rejected below
	}
	if words < 1 || words > len(fields)-header {
		return nil, errors.New("its command line is not readable")
	}
	var container struct{ Status struct{ Mounts []Mount } }
	if err := json.Unmarshal([]byte(fields[0]), &container); err != nil {
		return nil, fmt.Errorf("parse the output of crictl inspect: %w", err)
	}
	s := &Snapshot{
		Executable: strings.TrimSuffix(fields[1], " (deleted)"), Args: fields[header+1 : header+words],
		rootfs: dir + "/rootfs", workingDir: fields[2], env: fields[header+words:],
	}
	// Drop the mount of the termination log, because the kubelet deletes that file with the original container. Also drop any mount of the binary.
	s.mounts = slices.DeleteFunc(container.Status.Mounts, func(m Mount) bool {
		return m.ContainerPath == "/dev/termination-log" || m.ContainerPath == s.Executable
	})
	slices.SortStableFunc(s.mounts, func(a, b Mount) int { return strings.Compare(a.ContainerPath, b.ContainerPath) }) // mount parent directories first
	s.mounts = append(s.mounts, Mount{dir + "/binary", s.Executable})
	return s, nil
}

// Command returns a shell command that starts a copy of the process with args, as a container in the node's network. The copy's mounts are
// read-only, because the original still uses the files. Unless the original sets GOGC, the copy gets a higher GOGC to save CPU time.
func (s *Snapshot) Command(container, logFile string, args []string, mounts ...Mount) string {
	words := []string{"ctr", "-n", "k8s.io", "run", "-d", "--net-host", "--log-uri", "file://" + logFile, "--cwd", s.workingDir}
	env := s.env
	if !slices.ContainsFunc(env, func(variable string) bool { return strings.HasPrefix(variable, "GOGC=") }) {
		env = append(slices.Clip(env), "GOGC=300")
	}
	for _, variable := range env {
		words = append(words, "--env", variable)
	}
	for _, m := range slices.Concat(s.mounts, mounts) {
		words = append(words, "--mount", fmt.Sprintf("type=bind,src=%s,dst=%s,options=rbind:ro", m.HostPath, m.ContainerPath))
	}
	return shellescape.QuoteCommand(slices.Concat(words, []string{"--rootfs", s.rootfs, container, s.Executable}, args))
}
