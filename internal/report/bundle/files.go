// Package bundle writes and verifies what a vendor submits: the report of a run that tested everything an implementation claims, with its
// rendered files, logs and checksums. Start with Seal, which writes a bundle, and Verify, which treats every byte of one as untrusted.
package bundle

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/report"
)

// Size limits for reading a bundle. They are about ten times what the largest run writes.
const (
	maxFiles     = 2000
	maxFileSize  = 64 << 20
	maxTotalSize = 256 << 20
	// maxHeadersSize is room for the tar headers of all entries.
	maxHeadersSize = 8 << 20
	maxNameLength  = 1024
)

// Files maps the slash-separated path of each file in a bundle to the file's content.
type Files map[string][]byte

// Open reads a bundle (a directory or a .tar.gz archive) into memory. It rejects oversized content, links, and paths outside the directory.
// The error is one line.
func Open(name string) (Files, error) {
	if name == Stdin {
		files, err := readArchive(os.Stdin)
		if err != nil {
			return nil, fmt.Errorf("read bundle from standard input: %w", err)
		}
		return files, nil
	}
	info, err := os.Stat(name)
	if err != nil {
		return nil, fmt.Errorf("read bundle: %w", err)
	}
	if info.IsDir() {
		return readDirectory(name)
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, fmt.Errorf("read bundle: %w", err)
	}
	defer f.Close()
	files, err := readArchive(f)
	if err != nil {
		return nil, fmt.Errorf("read bundle %s: %w", name, err)
	}
	return files, nil
}

func readDirectory(dir string) (Files, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, fmt.Errorf("read bundle %s: %w", dir, err)
	}
	defer root.Close()
	files := Files{}
	err = fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		if !entry.Type().IsRegular() {
			return fmt.Errorf("%q is not a regular file", name)
		}
		f, err := root.Open(name)
		if err != nil {
			return err
		}
		defer f.Close()
		info, err := f.Stat()
		if err != nil {
			return err
		}
		return files.add(name, info.Size(), f)
	})
	if err != nil {
		return nil, fmt.Errorf("read bundle %s: %w", dir, err)
	}
	return files, nil
}

// readArchive reads a .tar.gz whose files are all in one top-level directory, or the .tar that a browser makes of it.
func readArchive(r io.Reader) (_ Files, err error) {
	buffered := bufio.NewReader(r)
	var unzipped io.Reader = buffered
	if !isTar(buffered) {
		if unzipped, err = gzip.NewReader(buffered); err != nil {
			return nil, fmt.Errorf("neither a directory nor a .tar.gz: %w", err)
		}
	}
	files, top := Files{}, ""
	archive := tar.NewReader(io.LimitReader(unzipped, maxTotalSize+maxHeadersSize))
	for entries := 0; ; entries++ {
		if entries > 2*maxFiles {
			return nil, fmt.Errorf("it has more than %d files and directories, the limit", 2*maxFiles)
		}
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		}
		if err != nil {
			return nil, fmt.Errorf("the archive is corrupt or too large: %w", err)
		}
		name := header.Name
		switch {
		case len(name) > maxNameLength:
			return nil, fmt.Errorf("a file name is longer than %d bytes, the limit", maxNameLength)
		case strings.Contains(name, `\`) || !filepath.IsLocal(name):
			return nil, fmt.Errorf("%q points outside the archive", name)
		case header.Typeflag == tar.TypeDir:
			continue
		case header.Typeflag != tar.TypeReg:
			return nil, fmt.Errorf("%q is not a regular file", name)
		}
		first, inside, found := strings.Cut(path.Clean(name), "/")
		if !found || top != "" && first != top {
			return nil, fmt.Errorf("%q is outside the single top-level directory of the archive", name)
		}
		top = first
		if err := files.add(inside, header.Size, archive); err != nil {
			return nil, err
		}
	}
}

// add reads a file from r into the map, and enforces the limits.
func (files Files) add(name string, size int64, r io.Reader) error {
	if _, twice := files[name]; twice {
		return fmt.Errorf("%q appears twice", name)
	}
	if len(files) == maxFiles {
		return fmt.Errorf("it has more than %d files, the limit", maxFiles)
	}
	if size > maxFileSize {
		return fmt.Errorf("%q is larger than %d MiB, the limit", name, maxFileSize>>20)
	}
	all := size
	for _, data := range files {
		all += int64(len(data))
	}
	if all > maxTotalSize {
		return fmt.Errorf("it is larger than %d MiB, the limit", maxTotalSize>>20)
	}
	files[name] = make([]byte, size)
	if _, err := io.ReadFull(r, files[name]); err != nil {
		return fmt.Errorf("%q: %w", name, err)
	}
	return nil
}

// Report verifies the checksums and decodes report.json. Unlike Verify, it does not compare the report with the claim.
func (files Files) Report() (*report.Report, error) {
	if findings := files.verifySums(); len(findings) > 0 {
		return nil, errors.New(findings[0])
	}
	return report.Decode(files[report.JSONFile])
}

func (files Files) names() []string { return slices.Sorted(maps.Keys(files)) }

// archive returns a .tar.gz with the files in the named directory. The same files always give the same bytes.
func (files Files) archive(dirName string) ([]byte, error) {
	var out bytes.Buffer
	zipped, err := gzip.NewWriterLevel(&out, gzip.BestCompression)
	if err != nil {
		return nil, err
	}
	archive := tar.NewWriter(zipped)
	for _, name := range files.names() {
		header := &tar.Header{Typeflag: tar.TypeReg, Name: path.Join(dirName, name), Mode: 0o644, Size: int64(len(files[name])), Format: tar.FormatPAX}
		if err := archive.WriteHeader(header); err != nil {
			return nil, err
		}
		if _, err := archive.Write(files[name]); err != nil {
			return nil, err
		}
	}
	if err := errors.Join(archive.Close(), zipped.Close()); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}
