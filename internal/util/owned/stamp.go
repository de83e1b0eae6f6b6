package owned

import (
	"crypto/sha256"
	"fmt"
	"regexp"
)

const stampPattern = `\n<!-- conformance sha256:[0-9a-f]{64} -->`

var stamp = regexp.MustCompile(stampPattern)

// Stamp appends a checksum comment to Markdown that users are expected to edit. Once edited, the file is theirs and is not replaced.
func Stamp(markdown []byte) []byte {
	return fmt.Appendf(nil, "%s\n<!-- conformance sha256:%x -->\n", markdown, sha256.Sum256(markdown))
}

func editedSinceStamp(content []byte) bool {
	at := stamp.FindIndex(content)
	return at != nil && string(Stamp(content[:at[0]])) != string(content)
}
