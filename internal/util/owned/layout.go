package owned

import "path"

// Layout maps glob patterns for a directory's output files to their kinds. It is used to recognize files without a RecordFile entry, because earlier
// releases wrote no RecordFile, and CI artifact stores drop hidden files.
type Layout map[string]*Kind

// The layouts of output directories. A new file needs no entry: without its checksum, it is left alone like any other program's.
var (
	Reports = Layout{
		"report.json": JSON, "report.html": Page, "report.md": Markdown, "report.yaml": YAML, "junit_01.xml": JUnit,
		"previous/report.json": JSON, "previous/report.html": Page, "previous/report.md": Markdown, "previous/report.yaml": YAML, "previous/junit_01.xml": JUnit,
		"requirements.xml": JUnit, "previous/requirements.xml": JUnit, "junit_requirements.xml": JUnit,
		"results.partial.jsonl": Partial, "junit_run.xml": JUnit, "metrics.prom": Metrics, "metrics.txt": Metrics,
	}
	Site = Layout{
		"index.html": Page, "earlier.html": Page, "site.js": Script, "site.css": Style,
		"implementations/*.html": Page, "requirements/*.html": Page, "reports/*/*/*.html": Page, "reports/*/*/*.tar.gz": Bundle,
	}
	Collection = Layout{"README.md": Index, "EARLIER.md": Index, "*/*/*/report.md": Markdown, "*/*/*/badge.svg": Badge}
)

func (l Layout) kind(name string) *Kind {
	for pattern, kind := range l {
		if ok, _ := path.Match(pattern, name); ok { // cannot fail: the patterns are valid constants
			return kind
		}
	}
	return nil
}

// Has reports whether name matches one of the layout's patterns.
func (l Layout) Has(name string) bool { return l.kind(name) != nil }
