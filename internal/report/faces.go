package report

// The names of the rendered files in a report directory.
const (
	YAMLFile     = "report.yaml"
	MarkdownFile = "report.md"
	HTMLFile     = "report.html"
	// RequirementsFile is deliberately not named junit_*.xml, or dashboards would read both JUnit files and count each failure twice.
	RequirementsFile = "requirements.xml"
)

// Face is an output format of a report.
type Face struct {
	// Name is the value of --format that selects this format.
	Name   string
	File   string
	Render func(*Report) ([]byte, error)
}

// Faces lists the standard output formats. Each is rendered only from report.json and the requirement catalogue built into this binary.
var Faces = []Face{
	{"html", HTMLFile, (*Report).HTML},
	{"md", MarkdownFile, (*Report).Markdown},
	{"yaml", YAMLFile, (*Report).YAML},
	{"junit", JUnitFile, (*Report).JUnit},
	{"requirements", RequirementsFile, (*Report).RequirementsJUnit},
}

// MetricsFile is the name under which `report render` writes the metrics. The textfile collector of node_exporter reads only *.prom.
const MetricsFile = "metrics.prom"

// MetricsAs returns the optional OpenMetrics format, to be written to the given file.
func MetricsAs(file string) Face { return Face{"metrics", file, (*Report).Metrics} }
