package runner

import (
	"bytes"
	"fmt"
	"io"
	"regexp"

	"github.com/service-conformance/conformance/internal/util/redact"
)

// maxLine bounds the memory for a command's output. A longer line is left out whole, because a cut could split a credential.
const maxLine = 4 << 20

var (
	keyBeginPattern = regexp.MustCompile(`-----BEGIN [A-Z ]*PRIVATE KEY-----`)
	keyEndPattern   = regexp.MustCompile(`-----END [A-Z ]*-----`)
)

// redactedLines passes the complete lines of a command's output through redact.Config as they arrive. It removes private keys itself,
// because one can span many writes.
type redactedLines struct {
	out     io.Writer
	line    []byte // what has arrived since the last newline
	tooLong bool   // whether the start of that line was dropped
	inKey   bool
}

// Write never fails: the command must be able to finish even if nobody reads its output.
func (w *redactedLines) Write(b []byte) (int, error) {
	end := bytes.LastIndexByte(b, '\n') + 1
	if end > 0 {
		lines := append(w.line, b[:end]...) //nolint:gocritic // w.line is emptied below
		if w.tooLong {
			first := bytes.IndexByte(lines, '\n') + 1
			w.withoutKeys(lines[:first])
			lines = lines[first:]
			fmt.Fprintf(w.out, "--on-failure: left out a line of over %d MiB; redirect the output to a file\n", maxLine>>20)
		}
		_, _ = io.WriteString(w.out, redact.Config(string(w.withoutKeys(lines))))
		w.line, w.tooLong = w.line[:0], false
	}
	if w.line = append(w.line, b[end:]...); len(w.line) > maxLine {
		w.withoutKeys(w.line)
		w.line, w.tooLong = w.line[:0], true
	}
	return len(b), nil
}

// withoutKeys replaces each private key in text, and notes whether the text ends inside one.
func (w *redactedLines) withoutKeys(text []byte) (kept []byte) {
	for {
		if w.inKey {
			end := keyEndPattern.FindIndex(text)
			if end == nil {
				return kept
			}
			text, w.inKey = text[end[1]:], false
		}
		begin := keyBeginPattern.FindIndex(text)
		if begin == nil {
			return append(kept, text...)
		}
		kept = append(append(kept, text[:begin[0]]...), redact.Placeholder...)
		text, w.inKey = text[begin[1]:], true
	}
}

// finish passes on a last line that lacks its newline.
func (w *redactedLines) finish() {
	if len(w.line) > 0 || w.tooLong {
		_, _ = w.Write([]byte("\n"))
	}
	if w.inKey {
		fmt.Fprintln(w.out, "\n--on-failure: left out the rest, because a private key did not end")
	}
}
