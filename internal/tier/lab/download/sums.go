package download

import (
	"fmt"
	"path"
	"regexp"
	"strings"
)

// Sums maps file names to hexadecimal SHA-256 checksums.
type Sums map[string]string

var sumPattern = regexp.MustCompile(`^[0-9a-f]{64}$`)

// ParseSums parses the output of sha256sum, one line per file. A checksum without a file name belongs to defaultName. If
// defaultName is empty, every line needs a name.
func ParseSums(text, defaultName string) (Sums, error) {
	sums := Sums{}
	number := 0
	for line := range strings.Lines(text) {
		number++
		fields := strings.Fields(line)
		if len(fields) == 0 {
			continue
		}
		sum, file := strings.ToLower(fields[0]), defaultName
		if len(fields) == 2 {
			file = path.Clean(strings.TrimPrefix(fields[1], "*")) // sha256sum marks binary mode with "*"
		}
		if !sumPattern.MatchString(sum) || len(fields) > 2 || file == "" {
			return nil, fmt.Errorf("line %d: expected a SHA-256 checksum and a file name", number)
		}
		if other := sums[file]; other != "" && other != sum {
			return nil, fmt.Errorf("line %d: duplicate checksum for %s", number, file)
		}
		sums[file] = sum
	}
	if len(sums) == 0 {
		return nil, fmt.Errorf("no checksums found")
	}
	return sums, nil
}

// Of returns the checksum for a file's full path, or else for its base name, or "" if there is neither.
func (s Sums) Of(file string) string {
	if sum := s[file]; sum != "" {
		return sum
	}
	return s[path.Base(file)]
}
