package verdict

import (
	"regexp"
	"strings"
)

// Mask replaces with "*" what the run or the server chooses: namespaces, UIDs, times, resource versions, addresses and node ports.
func Mask(text string) string { return runSpecificPattern.ReplaceAllString(text, "*") }

var runSpecificPattern = regexp.MustCompile(strings.Join([]string{
	`conformance-[a-z0-9-]+`,
	`[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}`,
	`\d{4}-\d\d-\d\d[T ][0-9:.]+Z?`,
	`(?i:resourceVersion)\W{1,5}\d+`,
	`\b\d{1,3}(?:\.\d{1,3}){3}\b`,
	`(?i:\b[0-9a-f]{1,4}(?::[0-9a-f]{0,4}){2,7})`,
	`\b3(?:[01]\d{3}|2[0-7]\d\d)\b`,
	`\b\d+(?:\.\d+)?(?:ms|µs|s|m\d+(?:\.\d+)?s)\b`,
}, "|"))
