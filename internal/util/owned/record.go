package owned

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"io"
	"os"
	"path/filepath"

	"github.com/service-conformance/conformance/internal/util/wholefile"
)

// RecordFile is the name of the hidden file that lists what this program wrote to a directory, with checksums.
const RecordFile = ".conformance-files"

type checksumRecord struct {
	SHA256 map[string]string `json:"sha256"` // keyed by slash-separated file name
}

func readRecord(dir string) (map[string]string, error) {
	path := filepath.Join(dir, RecordFile)
	if !exists(path) {
		return map[string]string{}, nil
	}
	if !isRegular(path) {
		return nil, &ForeignError{Path: path}
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var r checksumRecord
	if json.Unmarshal(data, &r) != nil || r.SHA256 == nil {
		return nil, &ForeignError{Path: path}
	}
	return r.SHA256, nil
}

func writeRecord(dir string, sums map[string]string) error {
	if len(sums) == 0 {
		return Forget(dir)
	}
	data, err := json.MarshalIndent(checksumRecord{sums}, "", "  ")
	if err != nil {
		return err
	}
	return wholefile.Write(filepath.Join(dir, RecordFile), append(data, '\n'), outputMode)
}

// Forget removes the checksum file (RecordFile) from a directory that must not contain it, such as a report bundle. This program then recognizes its own files
// there by their content.
func Forget(dir string) error {
	path := filepath.Join(dir, RecordFile)
	if _, err := readRecord(dir); err != nil || !exists(path) {
		return err
	}
	return os.Remove(path)
}

// checksum returns the SHA-256 of a file, or "" if it cannot be read.
func checksum(path string) string {
	file, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer file.Close()
	hash := sha256.New()
	if _, err := io.Copy(hash, file); err != nil {
		return ""
	}
	return hex.EncodeToString(hash.Sum(nil))
}
