package report

// Names of the faces in a report folder.
const (
	YAMLFile     = "report.yaml"
	MarkdownFile = "report.md"
	HTMLFile     = "report.html"
	// RequirementsFile does not match junit_*.xml, so that a dashboard counts no failure twice.
	RequirementsFile = "requirements.xml"
)

// Face is a form that a report can be rendered in.
type Face struct {
	// Name is that of --format.
	Name   string
	File   string
	Render func(*Report) ([]byte, error)
}

// Faces are all of them. Each is rendered from report.json alone and the catalogue of this program.
var Faces = []Face{
	{"html", HTMLFile, (*Report).HTML},
	{"md", MarkdownFile, (*Report).Markdown},
	{"yaml", YAMLFile, (*Report).YAML},
	{"junit", JUnitFile, (*Report).JUnit},
	{"requirements", RequirementsFile, (*Report).RequirementsJUnit},
}

// MetricsAs is a face that is written where somebody asks for it: OpenMetrics text, in a file of that name.
func MetricsAs(file string) Face { return Face{"metrics", file, (*Report).Metrics} }
