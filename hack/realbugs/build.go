package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/mod/modfile"
)

// kubernetesVersion is the release that the edits in bugs.yaml are written for.
const kubernetesVersion = "v1.37.1"

// bug is an entry of bugs.yaml.
type bug struct {
	Name        string `json:"name"`
	Behavior    string `json:"behavior"`
	Program     string `json:"program"`
	Description string `json:"description"`
	// Report names the public bug report that this bug imitates, if any.
	Report string       `json:"report"`
	Edits  []sourceEdit `json:"edits"`
}

// sourceEdit inserts code into a Kubernetes source file. It finds the text In, then the next occurrence of After, and adds Insert below that line.
type sourceEdit struct {
	File   string `json:"file"`
	In     string `json:"in"`
	After  string `json:"after"`
	Insert string `json:"insert"`
}

func (e *sourceEdit) insertionOffset(source string) (int, error) {
	position := 0
	for _, text := range []string{e.In, e.After, "\n"} {
		i := strings.Index(source[position:], text)
		if i < 0 {
			return 0, fmt.Errorf("%s lacks %q", e.File, text)
		}
		position += i
	}
	return position + 1, nil
}

// bugSwitchSource is Go code that is added to each edited package. A bug is enabled if its name is in the last 2048 bytes of the binary, so the
// setting survives copying the binary to a node.
const bugSwitchSource = `
import ("os"; "slices"; "strings")
var injectedBugs = func() []string {
	program, _ := os.Open("/proc/self/exe")
	defer program.Close()
	names := make([]byte, 2048)
	program.Seek(-2048, 2)
	program.Read(names)
	return strings.Fields(string(names))
}()
func injected(name string) bool { return slices.Contains(injectedBugs, name) }
`

// enableBugs enables exactly the given bugs in the binaries in dir, by appending their names to each binary.
func enableBugs(dir string, bugs ...bug) error {
	var names []string
	for _, b := range bugs {
		names = append(names, b.Name)
	}
	for program := range suitesByProgram {
		f, err := os.OpenFile(filepath.Join(dir, program), os.O_WRONLY|os.O_APPEND, 0)
		if err != nil {
			return err
		}
		_, err = fmt.Fprintf(f, "%2048s", strings.Join(names, " "))
		if err = errors.Join(err, f.Close()); err != nil {
			return err
		}
	}
	return nil
}

var packageClausePattern = regexp.MustCompile(`(?m)^package \w+`)

// applyEdits returns the new contents, by path, of the source files that the bugs change or add.
func applyEdits(source fs.FS, bugs []bug) (map[string]string, error) {
	files, insertions := map[string]string{}, map[string]map[int]string{}
	for _, b := range bugs {
		for _, e := range b.Edits {
			text, unreadable := fs.ReadFile(source, e.File)
			at, err := e.insertionOffset(string(text))
			if err = cmp.Or(unreadable, err); err != nil {
				return nil, fmt.Errorf("%s: %w", b.Name, err)
			}
			if insertions[e.File] == nil {
				files[e.File], insertions[e.File] = string(text), map[int]string{}
				files[path.Join(path.Dir(e.File), "injected.go")] = string(packageClausePattern.Find(text)) + bugSwitchSource
			}
			insertions[e.File][at] += fmt.Sprintf("if injected(%q) {\n%s}\n", b.Name, e.Insert)
		}
	}
	for file, all := range insertions {
		for _, at := range slices.Backward(slices.Sorted(maps.Keys(all))) {
			files[file] = files[file][:at] + all[at] + files[file][at:]
		}
	}
	return files, nil
}

// standaloneGoMod returns Kubernetes' go.mod, changed to use the published versions of its staging modules.
func standaloneGoMod(source fs.FS) (string, error) {
	text, err := fs.ReadFile(source, "go.mod")
	if err != nil {
		return "", err
	}
	mod, err := modfile.Parse("go.mod", text, nil)
	if err != nil {
		return "", err
	}
	for _, r := range slices.Clone(mod.Replace) {
		if slices.ContainsFunc(mod.Require, func(q *modfile.Require) bool { return q.Mod.Path == r.Old.Path }) {
			err = errors.Join(err, mod.AddRequire(r.Old.Path, "v0"+strings.TrimPrefix(kubernetesVersion, "v1")))
		}
		err = errors.Join(err, mod.DropReplace(r.Old.Path, ""))
	}
	mod.Cleanup()
	return string(modfile.Format(mod.Syntax)), err
}

// buildWithBugs compiles kube-apiserver and kube-proxy with all bugs into work/bin. It creates work/src for that, and removes it again.
func buildWithBugs(ctx context.Context, work string, bugs []bug) error {
	var module struct{ Dir string }
	answer, err := exec.CommandContext(ctx, "go", "-C", os.TempDir(), "mod", "download", "-json", "k8s.io/kubernetes@"+kubernetesVersion).Output()
	if err = cmp.Or(err, json.Unmarshal(answer, &module)); err != nil {
		return fmt.Errorf("download Kubernetes: %w: %s", err, answer)
	}
	source, dir := os.DirFS(module.Dir), filepath.Join(work, "src")
	files, err := applyEdits(source, bugs)
	if err == nil {
		files["go.mod"], err = standaloneGoMod(source)
	}
	if err == nil {
		err = errors.Join(os.MkdirAll(work, 0o755), os.Mkdir(dir, 0o755))
	}
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	err = os.CopyFS(dir, source)
	for name, text := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	if err != nil {
		return err
	}
	stamps := fmt.Sprintf("-s -w -X %[1]sVersion=%[2]s -X %[1]sMajor=1 -X %[1]sMinor=%[3]s", "k8s.io/component-base/version.git", kubernetesVersion, strings.Split(kubernetesVersion, ".")[1])
	cmd := exec.CommandContext(ctx, "go", "build", "-mod=mod", "-buildvcs=false", "-ldflags", stamps, "-o", "../bin/", "./cmd/kube-apiserver", "./cmd/kube-proxy")
	cmd.Dir, cmd.Env, cmd.Stderr = dir, append(os.Environ(), "GOWORK=off", "CGO_ENABLED=0"), os.Stderr
	return cmd.Run()
}
