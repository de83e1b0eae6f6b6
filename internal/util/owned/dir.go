package owned

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/util/wholefile"
)

// Dir is an output directory that may be shared with other tools. Names are slash-separated and relative to it. Symbolic links inside
// it are never followed or replaced.
type Dir struct {
	root   string
	layout Layout
	sums   map[string]string
}

// Update calls change with the directory, which need not exist, and then saves its record, even if change fails.
func (l Layout) Update(root string, change func(*Dir) error) error {
	before, err := readRecord(root)
	if err != nil {
		return err
	}
	d := &Dir{filepath.Clean(root), l, maps.Clone(before)}
	maps.DeleteFunc(d.sums, func(name, _ string) bool { return !exists(d.path(name)) })
	if err = change(d); maps.Equal(before, d.sums) {
		return err
	}
	return errors.Join(err, writeRecord(root, d.sums))
}

func (d *Dir) path(name string) string { return filepath.Join(d.root, filepath.FromSlash(name)) }

// checkParents returns an error if name is outside the directory, or if one of its parents is a file or a symbolic link.
func (d *Dir) checkParents(name string) error {
	if _, err := filepath.Localize(name); err != nil {
		return &fs.PathError{Op: "write", Path: name, Err: err}
	}
	for parent := path.Dir(name); parent != "."; parent = path.Dir(parent) {
		if info, err := os.Lstat(d.path(parent)); err == nil && !info.IsDir() {
			return &ForeignError{Path: d.path(parent)}
		}
	}
	return nil
}

func (d *Dir) unchanged(name string) bool {
	return d.sums[name] != "" && d.sums[name] == checksum(d.path(name))
}

func (d *Dir) owns(name string) bool {
	return d.checkParents(name) == nil && isRegular(d.path(name)) && (d.unchanged(name) || d.layout.kind(name).matches(d.path(name)))
}

// Files lists the files that this program wrote and whose names start with prefix.
func (d *Dir) Files(prefix string) []string {
	names := slices.Collect(maps.Keys(d.sums))
	for pattern := range d.layout {
		if len(d.sums) > 0 && strings.Contains(pattern, "*") {
			continue // there is a record, so any other match is a copy that the user made
		}
		matches, _ := fs.Glob(os.DirFS(d.root), pattern) // the patterns are constants
		names = append(names, matches...)
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return !strings.HasPrefix(name, prefix) || !d.owns(name) })
}

// Check returns an error if somebody else's file is in the way of one of the names.
func (d *Dir) Check(names ...string) error {
	for _, name := range names {
		if err := d.checkParents(name); err != nil {
			return err
		}
		if exists(d.path(name)) && !d.owns(name) {
			return &ForeignError{d.path(name), d.layout.kind(name)}
		}
	}
	return nil
}

// release drops one of our files from the record. If it was edited since we wrote it, it is renamed to NAME.edited and left to the
// user.
func (d *Dir) release(name string) (edited bool, err error) {
	edited = d.sums[name] != "" && !d.unchanged(name)
	if edited {
		if err := os.Rename(d.path(name), d.path(freeName(d.root, name+".edited"))); err != nil {
			return true, err
		}
	}
	delete(d.sums, name)
	return edited, nil
}

// Write writes files by name. It writes none of them unless Check allows all.
func (d *Dir) Write(files map[string][]byte) error {
	names := slices.Sorted(maps.Keys(files))
	if err := d.Check(names...); err != nil {
		return err
	}
	for _, name := range names {
		if _, err := d.release(name); err != nil {
			return err
		}
		if err := d.create(name, func(to string) error { return wholefile.Write(to, files[name], mode) }); err != nil {
			return err
		}
	}
	return nil
}

// create makes the parents of name, has write put the file in place, and records it.
func (d *Dir) create(name string, write func(to string) error) error {
	if err := d.checkParents(name); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(d.path(name)), 0o755); err != nil {
		return err
	}
	if err := write(d.path(name)); err != nil {
		return err
	}
	d.sums[name] = checksum(d.path(name))
	return nil
}

// Copy copies the file at source to name, or to name.2 and so on if that is taken. It returns the name that it used.
func (d *Dir) Copy(source, name string) (string, error) {
	in, err := os.Open(source)
	if err != nil {
		return "", err
	}
	defer in.Close()
	name = freeName(d.root, name)
	return name, d.create(name, func(to string) error {
		return wholefile.Stream(to, mode, func(w io.Writer) error {
			_, err := io.Copy(w, in)
			return err
		})
	})
}

// Adopt records the files in a subdirectory that another program filled on our behalf.
func (d *Dir) Adopt(subdirectory string) error {
	return fs.WalkDir(os.DirFS(d.root), subdirectory, func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			d.sums[name] = checksum(d.path(name))
		}
		return err
	})
}

// Remove removes the named files, if this program owns them.
func (d *Dir) Remove(names ...string) error {
	return d.vacate(names, func(name string) error { return os.Remove(d.path(name)) })
}

// Move moves the named files into a subdirectory, if this program owns them. It replaces nothing there.
func (d *Dir) Move(subdirectory string, names ...string) error {
	return d.vacate(names, func(name string) error {
		return d.create(freeName(d.root, path.Join(subdirectory, name)), func(to string) error { return os.Rename(d.path(name), to) })
	})
}

// vacate calls remove for each unedited file that we own, and deletes the subdirectories that this leaves empty.
func (d *Dir) vacate(names []string, remove func(name string) error) error {
	for _, name := range names {
		if !d.owns(name) {
			continue
		}
		edited, err := d.release(name)
		if err == nil && !edited {
			err = remove(name)
		}
		if err != nil {
			return err
		}
		for parent := path.Dir(name); parent != "."; parent = path.Dir(parent) {
			_ = os.Remove(d.path(parent)) // fails unless it is empty
		}
	}
	return nil
}
