// Package glob matches names against the patterns of --focus, --skip and expectations files.
package glob

import "unicode/utf8"

// Compile turns a pattern into a predicate on names, such as IDs and names of checks. In a pattern "*" stands for any text and "?" for
// any one character. All other characters stand for themselves. The pattern must match the whole name. Unlike path.Match, "*"
// also stands for slashes, which names of checks contain (CIDRs).
func Compile(pattern string) (matches func(name string) bool) {
	return func(name string) bool { return globMatches(pattern, name) }
}

// globMatches matches without compiling the pattern, which keeps it cheap to match many patterns against every check.
func globMatches(pattern, name string) bool {
	var afterStar, resume string // what remained of pattern and name at the last "*", for backtracking
	starred := false
	for pattern != "" || name != "" {
		p, pSize := utf8.DecodeRuneInString(pattern)
		n, nSize := utf8.DecodeRuneInString(name)
		switch {
		case p == '*':
			pattern = pattern[pSize:]
			starred, afterStar, resume = true, pattern, name
		case pattern != "" && name != "" && (p == '?' || p == n):
			pattern, name = pattern[pSize:], name[nSize:]
		case starred && resume != "":
			_, size := utf8.DecodeRuneInString(resume)
			resume = resume[size:]
			pattern, name = afterStar, resume
		default:
			return false
		}
	}
	return true
}
