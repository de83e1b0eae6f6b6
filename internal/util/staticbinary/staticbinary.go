// Package staticbinary inspects and packs executables for containers that have no libraries.
package staticbinary

import (
	"archive/tar"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
)

var architectures = map[elf.Machine]string{elf.EM_X86_64: "amd64", elf.EM_AARCH64: "arm64"}

// ErrDynamic is the error for an executable that needs a dynamic linker.
var ErrDynamic = errors.New("dynamically linked, but the image contains no libraries")

// Arch returns the GOARCH of the executable at path, if known. It returns an error unless the file is a statically linked Linux executable.
func Arch(path string) (string, error) {
	file, err := elf.Open(path)
	if format := (*elf.FormatError)(nil); errors.As(err, &format) || errors.Is(err, io.EOF) { // EOF means that the file is too short
		return "", fmt.Errorf("%s is not a Linux executable", path)
	}
	if err != nil {
		return "", fmt.Errorf("inspect the binary: %w", err)
	}
	defer file.Close()
	arch := architectures[file.Machine]
	switch linux := file.OSABI == elf.ELFOSABI_NONE || file.OSABI == elf.ELFOSABI_LINUX; {
	case arch == "":
		return "", fmt.Errorf("%s is for %s, but only amd64 and arm64 are supported", path, strings.ToLower(strings.TrimPrefix(file.Machine.String(), "EM_")))
	case !linux || file.Type != elf.ET_EXEC && file.Type != elf.ET_DYN:
		return arch, fmt.Errorf("%s is not a Linux executable", path)
	}
	for _, segment := range file.Progs {
		if segment.Type == elf.PT_INTERP {
			return arch, fmt.Errorf("%s is %w", path, ErrDynamic)
		}
	}
	return arch, nil
}

// Tar returns a tar archive that contains the file at path as an executable with the given name. The caller closes it.
func Tar(path, name string) io.ReadCloser {
	r, w := io.Pipe()
	go func() { w.CloseWithError(writeTar(w, path, name)) }()
	return r
}

func writeTar(w io.Writer, path, name string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	archive := tar.NewWriter(w)
	if err := archive.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: info.Size()}); err != nil {
		return err
	}
	if _, err := io.Copy(archive, file); err != nil {
		return err
	}
	return archive.Close()
}
