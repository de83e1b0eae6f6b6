package bundle

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
)

// SumsFile holds the SHA-256 digest of every other file except SignatureFile, as sha256sum writes and checks it.
const SumsFile = "SHA256SUMS"

// checksumFileContent returns the content of SumsFile. It omits the signature, which is computed from this content.
func (files Files) checksumFileContent() []byte {
	var b bytes.Buffer
	for _, name := range files.names() {
		if name != SumsFile && name != SignatureFile {
			fmt.Fprintf(&b, "%x  %s\n", sha256.Sum256(files[name]), name)
		}
	}
	return b.Bytes()
}

// verifySums reports files that do not match their checksum, are missing, or have no checksum.
func (files Files) verifySums() (findings []string) {
	addFinding := func(format string, args ...any) { findings = append(findings, fmt.Sprintf(format, args...)) }
	text, exists := files[SumsFile]
	if !exists {
		return []string{SumsFile + " is missing"}
	}
	listed := map[string]bool{SumsFile: true, SignatureFile: true}
	lines := bufio.NewScanner(bytes.NewReader(text))
	for n := 1; lines.Scan(); n++ {
		if n > maxFiles {
			return []string{fmt.Sprintf("%s lists more than %d files, the limit", SumsFile, maxFiles)}
		}
		digest, name, ok := strings.Cut(lines.Text(), "  ")
		if raw, err := hex.DecodeString(digest); !ok || err != nil || len(raw) != sha256.Size {
			addFinding("%s:%d: expected a checksum and a file name", SumsFile, n)
			continue
		}
		data, exists := files[name]
		switch {
		case listed[name]:
			addFinding("%s:%d: %q is listed twice", SumsFile, n, name)
		case !exists:
			addFinding("%q is missing, but listed in %s", name, SumsFile)
		case fmt.Sprintf("%x", sha256.Sum256(data)) != digest:
			addFinding("%q does not match its checksum in %s", name, SumsFile)
		}
		listed[name] = true
	}
	if err := lines.Err(); err != nil {
		addFinding("%s: %v", SumsFile, err)
	}
	for _, name := range files.names() {
		if !listed[name] {
			addFinding("%q has no checksum in %s; if it was added later, delete it or verify the original archive", name, SumsFile)
		}
	}
	return findings
}
