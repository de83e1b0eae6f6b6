package process

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// Shell is the shell that runs user-supplied commands.
const Shell = "/bin/sh"

// ShellLine returns the arguments for Shell to run a user's command line, which may set variables and contain several commands.
func ShellLine(line string) []string { return []string{"-c", line} }

// Startable returns an error if the first word of a command is not a program. A word that needs shell expansion is not checked.
func Startable(command string) error {
	words := strings.Fields(command)
	if len(words) == 0 || strings.ContainsAny(words[0], "$`'\"\\={}()<>&|;~*?[!#") {
		return nil
	}
	program := words[0]
	if _, err := exec.LookPath(program); err == nil || !strings.Contains(program, "/") && OnSystemPath(program) {
		return nil
	}
	if info, err := os.Stat(program); err == nil {
		if info.IsDir() {
			return fmt.Errorf("%s is a directory; specify an executable", program)
		}
		return fmt.Errorf("%s is not executable; run chmod +x on it", program)
	}
	if shellWords := []string{"if", "for", "while", "until", "case", "exec", "test", "true", "false", ":"}; slices.Contains(shellWords, program) {
		return nil
	}
	return fmt.Errorf("executable %s not found; specify its path or a name in PATH", program)
}

// Fill expands the placeholders in command. The remaining arguments are pairs of a placeholder and its value.
func Fill(command string, placeholders ...string) string {
	return strings.NewReplacer(placeholders...).Replace(command)
}

// SystemPath is a value for PATH that includes the sbin directories, which an ordinary user's PATH often lacks.
const SystemPath = "/usr/local/sbin:/usr/sbin:/sbin:/usr/local/bin:/usr/bin:/bin"

// BeforeOwnPath returns the given search path followed by the user's PATH, so that the user's commands are still found.
func BeforeOwnPath(path string) string {
	if own := os.Getenv("PATH"); own != "" {
		path += ":" + own
	}
	return path
}

// OnSystemPath reports whether a program is on SystemPath.
func OnSystemPath(program string) bool {
	return slices.ContainsFunc(strings.Split(SystemPath, ":"), func(dir string) bool {
		_, err := exec.LookPath(dir + "/" + program)
		return err == nil
	})
}
