package conformance

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/mod/module"
	"golang.org/x/mod/zip"

	"github.com/service-conformance/conformance/internal/testutil/prerequisite"
)

type trackedFile string

func (f trackedFile) Path() string                 { return string(f) }
func (f trackedFile) Lstat() (os.FileInfo, error)  { return os.Lstat(string(f)) }
func (f trackedFile) Open() (io.ReadCloser, error) { return os.Open(string(f)) }

func TestGoInstallDownloadsLessThan8MB(t *testing.T) {
	tracked, err := exec.Command("git", "ls-files", "-z").Output()
	prerequisite.Require(t, err)
	var files []zip.File
	for name := range strings.SplitSeq(string(tracked), "\x00") {
		if _, err := os.Lstat(name); err == nil { // a deletion may not be staged yet
			files = append(files, trackedFile(name))
		}
	}
	var archive bytes.Buffer
	if err := zip.Create(&archive, module.Version{Path: "github.com/service-conformance/conformance", Version: "v1.0.0"}, files); err != nil {
		t.Fatal(err)
	}
	t.Logf("the module has %d bytes", archive.Len())
	if archive.Len() >= 8e6 {
		t.Error("the module is too large; a go.mod leaves out a directory that the program does not embed")
	}
}
