package owned

import (
	"crypto/sha256"
	"fmt"
	"regexp"
)

const stampPattern = `\n<!-- conformance sha256:[0-9a-f]{64} -->`

var stampRegexp = regexp.MustCompile(stampPattern)

// Stamp appends a checksum comment to Markdown that users may edit. A file that no longer matches its checksum is never replaced.
func Stamp(markdown []byte) []byte {
	return fmt.Appendf(nil, "%s\n<!-- conformance sha256:%x -->\n", markdown, sha256.Sum256(markdown))
}

func failsEmbeddedChecksum(content []byte) bool {
	at := stampRegexp.FindIndex(content)
	return at != nil && string(Stamp(content[:at[0]])) != string(content)
}
