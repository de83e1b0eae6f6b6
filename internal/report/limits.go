package report

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
)

// Size limits for reading a report. Each is at least ten times what a run of all suites writes.
const (
	maxReportSize         = 64 << 20
	maxJSONValues         = 1_500_000
	maxTopLevelListLength = 20_000  // the maximum length of a top-level list, such as checks
	maxListLength         = 100_000 // the maximum length of any other list; a /16 has fewer addresses
	maxDepth              = 32
	maxItemsPerCheck      = 200 // the maximum number of requirements, features or cases in one check
	maxProblems           = 100
)

// checkLimits returns an error if a JSON text, or JSON lines, has too many values. It counts them without allocating, because a few bytes of
// JSON can decode into a large struct. Syntax errors are left to the decoder.
func checkLimits(data []byte) error {
	if bytes.HasPrefix(data, []byte("PK\x03\x04")) {
		return errors.New("it is a zip archive; unzip it and specify the directory with report.json")
	}
	if len(data) > maxReportSize {
		return fmt.Errorf("the report is larger than %d MiB, the limit", maxReportSize>>20)
	}
	if bytes.Count(data, []byte("\n")) > 2*maxJSONValues {
		return fmt.Errorf("the report has more than %d lines, the limit", 2*maxJSONValues)
	}
	if text := bytes.TrimSpace(data); len(text) > 0 && text[0] != '{' && text[0] != '[' {
		return errors.New("not a report; specify a report.json, its directory or a .tar.gz bundle")
	}
	var entries [maxDepth + 1]int
	depth, values := 0, 0
	for i := 0; i < len(data); i++ {
		switch data[i] {
		case '"':
			for i++; i < len(data) && data[i] != '"'; i++ {
				if data[i] == '\\' {
					i++
				}
			}
			continue
		case '}', ']':
			depth = max(0, depth-1)
			continue
		case '{', '[':
			depth++
			if depth > maxDepth {
				return fmt.Errorf("the report is nested more than %d levels deep, the limit", maxDepth)
			}
			entries[depth] = 0
		case ',':
		case '\n':
			if depth > 0 {
				continue
			}
		default:
			continue
		}
		limit := maxListLength
		if depth <= 2 {
			limit = maxTopLevelListLength
		}
		entries[depth]++
		if entries[depth] > limit {
			return fmt.Errorf("the report has a list of more than %d entries, the limit", limit)
		}
		values++
		if values > maxJSONValues {
			return fmt.Errorf("the report has more than %d JSON values, the limit", maxJSONValues)
		}
	}
	return nil
}

// exceedsListLimits reports whether a result has a list so long that searching it would take quadratic time.
func (c *CheckVerdict) exceedsListLimits() bool {
	n := max(len(c.Requirements), len(c.Uses), len(c.BlockedBy), len(c.Outcomes), len(c.Excused), len(c.Covering), len(c.Untested), len(c.Omitted))
	if f := c.Failure; f != nil {
		n = max(n, len(f.Violated), len(f.Undecided), len(f.Uses), len(slices.Concat(f.Uses...)), len(f.Cases))
	}
	return n > maxItemsPerCheck
}

// exceedsListLimits reports whether the report has a list that is too long to be searched once for every requirement or check.
func (r *Report) exceedsListLimits() bool {
	n := len(r.Candidate.Capabilities)
	if s := r.Selection; s != nil {
		n = max(n, len(s.Features), len(s.Profiles), len(s.ClaimedSuites), len(s.ServiceCIDRs))
	}
	return max(n, len(r.Profiles)) > maxItemsPerCheck
}
