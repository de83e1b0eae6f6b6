package kindcluster

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"

	"sigs.k8s.io/kind/pkg/exec"
)

// withCommandOutput adds the failed command's output to an error from kind, which names only the command. If
// the logger is not nil, it also adds the stage that failed.
func withCommandOutput(err error, stageLog *stageLogger) error {
	if err == nil {
		return nil
	}
	text := ""
	if stageLog != nil && stageLog.currentStage() != "" {
		text = " at stage \"" + stageLog.currentStage() + "\""
	}
	run := exec.RunErrorForError(err)
	if run == nil {
		return fmt.Errorf("kind failed%s: %w", text, err)
	}
	output := string(run.Output)
	image := imageThatFailedToPull(output)
	if len(run.Command) > 2 && run.Command[1] == "pull" {
		image = run.Command[len(run.Command)-1]
	}
	if image != "" {
		return fmt.Errorf("node image %s is not on this machine and cannot be pulled (%s): load it, or choose another with --node-image",
			image, lastErrorLines(output))
	}
	return fmt.Errorf("kind failed%s: `%s`: %s%s", text, truncateText(run.PrettyCommand()), lastErrorLines(output), inotifyHint(inotifyInstanceLimit()))
}

var (
	pullFailurePattern = regexp.MustCompile(`Unable to find image '([^']+)' locally|pull access denied for ([^,\s]+)|failed to resolve reference "([^"]+)"`)
	errorLinePattern   = regexp.MustCompile(`(?i)error|fail|cannot|denied|refused|no such|not found|unable|timed out|invalid`)
)

// imageThatFailedToPull returns the image that a failed command could not pull, according to its output, or "".
func imageThatFailedToPull(output string) string {
	if found := pullFailurePattern.FindStringSubmatch(output); found != nil {
		return cmp.Or(found[1:]...)
	}
	return ""
}

// lastErrorLines returns the last three lines of a command's output that look like errors, or else its last line.
func lastErrorLines(output string) string {
	lines := strings.Split(strings.TrimSpace(output), "\n")
	var chosen []string
	for i := len(lines) - 1; i >= 0 && len(chosen) < 3; i-- {
		if line := strings.TrimSpace(lines[i]); errorLinePattern.MatchString(line) {
			chosen = append([]string{truncateText(line)}, chosen...)
		}
	}
	if len(chosen) == 0 {
		return truncateText(strings.TrimSpace(lines[len(lines)-1]))
	}
	return strings.Join(chosen, "; ")
}

func truncateText(text string) string {
	const most = 300
	if runes := []rune(text); len(runes) > most {
		return string(runes[:most-1]) + "…"
	}
	return text
}

// minInotifyInstances is the inotify instance limit that several nodes need: each runs systemd, containerd and a kubelet as the same user.
const minInotifyInstances = 512

// inotifyHint returns advice if the inotify limit is low, which is the most common reason for a kubelet not to start.
func inotifyHint(instances int) string {
	if instances == 0 || instances >= minInotifyInstances {
		return ""
	}
	return fmt.Sprintf(" (fs.inotify.max_user_instances is %d, which is too low for several nodes: run `sudo sysctl fs.inotify.max_user_instances=1024 fs.inotify.max_user_watches=524288`)", instances)
}

// inotifyInstanceLimit returns the per-user limit, or 0 if it is unknown.
func inotifyInstanceLimit() int {
	data, err := os.ReadFile("/proc/sys/fs/inotify/max_user_instances")
	if err != nil {
		return 0
	}
	n, _ := strconv.Atoi(strings.TrimSpace(string(data)))
	return n
}
