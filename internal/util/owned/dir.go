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
	root      string
	layout    Layout
	checksums map[string]string
}

// Update calls callback with a Dir for root, which need not exist. It then saves the checksums in RecordFile, even if callback fails.
func (l Layout) Update(root string, callback func(*Dir) error) error {
	before, err := readRecord(root)
	if err != nil {
		return err
	}
	d := &Dir{filepath.Clean(root), l, maps.Clone(before)}
	maps.DeleteFunc(d.checksums, func(name, _ string) bool { return !exists(d.path(name)) })
	err = callback(d)
	if maps.Equal(before, d.checksums) {
		return err
	}
	return errors.Join(err, writeRecord(root, d.checksums))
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

func (d *Dir) isUnchanged(name string) bool {
	return d.checksums[name] != "" && d.checksums[name] == checksum(d.path(name))
}

func (d *Dir) ownsFile(name string) bool {
	return d.checkParents(name) == nil && isRegular(d.path(name)) && (d.isUnchanged(name) || d.layout.kind(name).matches(d.path(name)))
}

// Files lists the files that this program wrote and whose names start with prefix.
func (d *Dir) Files(prefix string) []string {
	names := slices.Collect(maps.Keys(d.checksums))
	for pattern := range d.layout {
		if len(d.checksums) > 0 && strings.Contains(pattern, "*") {
			continue // the directory has recorded checksums, so a wildcard match without a checksum is a copy that the user made
		}
		matches, _ := fs.Glob(os.DirFS(d.root), pattern) // cannot fail: the patterns are valid constants
		names = append(names, matches...)
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return !strings.HasPrefix(name, prefix) || !d.ownsFile(name) })
}

// Check returns an error if writing one of the named files would replace something that this program did not write.
func (d *Dir) Check(names ...string) error {
	for _, name := range names {
		if err := d.checkParents(name); err != nil {
			return err
		}
		if exists(d.path(name)) && !d.ownsFile(name) {
			return &ForeignError{d.path(name), d.layout.kind(name)}
		}
	}
	return nil
}

// forgetFile drops the checksum of a file that this program wrote. If the user has edited the file since, it is renamed to NAME.edited.
func (d *Dir) forgetFile(name string) (edited bool, err error) {
	edited = d.checksums[name] != "" && !d.isUnchanged(name)
	if edited {
		if err := os.Rename(d.path(name), d.path(unusedName(d.root, name+".edited"))); err != nil {
			return true, err
		}
	}
	delete(d.checksums, name)
	return edited, nil
}

// Write writes the files, which map names to contents. If Check rejects any name, it writes nothing.
func (d *Dir) Write(files map[string][]byte) error {
	names := slices.Sorted(maps.Keys(files))
	if err := d.Check(names...); err != nil {
		return err
	}
	for _, name := range names {
		if _, err := d.forgetFile(name); err != nil {
			return err
		}
		if err := d.createAndRecord(name, func(to string) error { return wholefile.Write(to, files[name], outputMode) }); err != nil {
			return err
		}
	}
	return nil
}

// createAndRecord creates the parent directories of name, calls write with the file's path, and records the file's checksum.
func (d *Dir) createAndRecord(name string, write func(to string) error) error {
	if err := d.checkParents(name); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(d.path(name)), 0o755); err != nil {
		return err
	}
	if err := write(d.path(name)); err != nil {
		return err
	}
	d.checksums[name] = checksum(d.path(name))
	return nil
}

// Copy copies the file at source to name, or to name.2 and so on if that is taken. It returns the name that it used.
func (d *Dir) Copy(source, name string) (string, error) {
	in, err := os.Open(source)
	if err != nil {
		return "", err
	}
	defer in.Close()
	name = unusedName(d.root, name)
	return name, d.createAndRecord(name, func(to string) error {
		return wholefile.Stream(to, outputMode, func(w io.Writer) error {
			_, err := io.Copy(w, in)
			return err
		})
	})
}

// Adopt records all files in subdirectory as this program's output. Use it after another program has written them on our behalf.
func (d *Dir) Adopt(subdirectory string) error {
	return fs.WalkDir(os.DirFS(d.root), subdirectory, func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			d.checksums[name] = checksum(d.path(name))
		}
		return err
	})
}

// Remove removes those of the named files that this program wrote.
func (d *Dir) Remove(names ...string) error {
	return d.removeOwned(names, func(name string) error { return os.Remove(d.path(name)) })
}

// Move moves those of the named files that this program wrote into subdirectory. If a name is taken there, it appends a number.
func (d *Dir) Move(subdirectory string, names ...string) error {
	return d.removeOwned(names, func(name string) error {
		return d.createAndRecord(unusedName(d.root, path.Join(subdirectory, name)), func(to string) error { return os.Rename(d.path(name), to) })
	})
}

// removeOwned calls remove for each named file that this program wrote and nobody edited, and deletes subdirectories that become empty.
func (d *Dir) removeOwned(names []string, remove func(name string) error) error {
	for _, name := range names {
		if !d.ownsFile(name) {
			continue
		}
		edited, err := d.forgetFile(name)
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
