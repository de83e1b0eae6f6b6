package owned

import "path"

// Layout maps the glob patterns of a directory's output files to their kinds. It identifies files that are not in the record: earlier
// releases kept none, and CI artifact stores drop hidden files.
type Layout map[string]*Kind

// The layouts of output directories.
var (
	Reports = Layout{
		"report.json": JSON, "report.html": Page, "report.md": Markdown, "report.yaml": YAML, "junit_01.xml": JUnit,
		"previous/report.json": JSON, "previous/report.html": Page, "previous/report.md": Markdown, "previous/report.yaml": YAML, "previous/junit_01.xml": JUnit,
		"requirements.xml": JUnit, "previous/requirements.xml": JUnit, "junit_requirements.xml": JUnit,
		"results.partial.jsonl": Partial, "junit_run.xml": JUnit, "metrics.txt": Metrics,
	}
	Site = Layout{
		"index.html": Page, "earlier.html": Page, "site.js": Script, "site.css": Style,
		"implementations/*.html": Page, "requirements/*.html": Page, "reports/*/*/*.html": Page, "reports/*/*/*.tar.gz": Bundle,
	}
	Collection = Layout{"README.md": Index, "EARLIER.md": Index, "*/*/*/report.md": Markdown, "*/*/*/badge.svg": Badge}
)

func (l Layout) kind(name string) *Kind {
	for pattern, kind := range l {
		if ok, _ := path.Match(pattern, name); ok { // the patterns are constants
			return kind
		}
	}
	return nil
}

// Has reports whether name is part of the layout.
func (l Layout) Has(name string) bool { return l.kind(name) != nil }
