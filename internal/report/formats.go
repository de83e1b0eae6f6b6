package report

import "slices"

// The names of the rendered files that other code refers to.
const (
	JUnitFile    = "junit_01.xml"
	YAMLFile     = "report.yaml"
	MarkdownFile = "report.md"
	HTMLFile     = "report.html"
	// RequirementsFile is deliberately not named junit_*.xml, or dashboards would read both JUnit files and count each failure twice.
	RequirementsFile = "requirements.xml"
	// MetricsFile is the name under which `report render` writes the metrics. The textfile collector of node_exporter reads only *.prom.
	MetricsFile = "metrics.prom"
)

// MetricsFormat is the name of the one format whose file the user can name.
const MetricsFormat = "metrics"

// Format is an output format of a report.
type Format struct {
	// Name is the value of --format that selects this format.
	Name string
	File string
	// Default marks the formats that every run writes.
	Default bool
	Render  func(*Report) ([]byte, error)
	// Help describes the format in `report render --help`.
	Help string
}

// Formats lists the output formats. Each is rendered only from report.json and the requirement catalogue built into this binary.
// A new format needs only a row here: the record of a report directory (owned.RecordFile) shows that its file is ours.
var Formats = []Format{
	{"html", HTMLFile, true, (*Report).HTML, "a web page"},
	{"md", MarkdownFile, true, (*Report).Markdown, "Markdown for a pull request"},
	{"yaml", YAMLFile, true, (*Report).YAML, "a summary for reviewers"},
	{"junit", JUnitFile, true, (*Report).JUnit, "JUnit by check"},
	{"requirements", RequirementsFile, true, (*Report).RequirementsJUnit, "JUnit by requirement"},
	{"requirement-ids", "junit_requirements.xml", false, (*Report).requirementIDsJUnit, "JUnit by requirement, named by ID only"},
	{"prow", JUnitFile, false, (*Report).prowJUnit, "JUnit by check, with retries as Prow shows flakes"},
	{"csv", "requirements.csv", false, (*Report).CSV, "a row for each requirement, for a spreadsheet"},
	{MetricsFormat, MetricsFile, false, (*Report).Metrics, "OpenMetrics"},
}

// DefaultFormats returns the formats that every run writes.
func DefaultFormats() []Format {
	return slices.DeleteFunc(slices.Clone(Formats), func(f Format) bool { return !f.Default })
}

// FormatNamed returns the format with this name, or the zero Format.
func FormatNamed(name string) Format {
	if i := slices.IndexFunc(Formats, func(f Format) bool { return f.Name == name }); i >= 0 {
		return Formats[i]
	}
	return Format{}
}

// As returns the format with another file name.
func (f Format) As(file string) Format {
	f.File = file
	return f
}

func filesOf(formats []Format) (files []string) {
	for _, f := range formats {
		files = append(files, f.File)
	}
	return files
}
