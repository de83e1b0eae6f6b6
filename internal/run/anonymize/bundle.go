// Package anonymize makes a bundle safe to publish: it replaces what identifies the user's clusters and machine by placeholders. Start with
// Bundle.Write, through which every file passes.
package anonymize

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/service-conformance/conformance/fixtures"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/util/owned"
	"github.com/service-conformance/conformance/internal/util/redact"
	"github.com/service-conformance/conformance/internal/util/wholefile"
)

// Bundle collects the private values of a run.
type Bundle struct {
	mu          sync.Mutex // clusters are added concurrently
	values      redact.Table
	phrases     [][2]string         // values with their surrounding text, which are replaced even if the value is a public word
	nodes       map[string][]string // the addresses and DNS names of each node
	addresses   []string            // other IP addresses
	directories []string
	flags       []string // names of flags and their placeholders, which a file such as "kubeconfig" must not change
}

// New returns a Bundle that knows no cluster yet.
func New() *Bundle { return &Bundle{nodes: map[string][]string{}} }

// Inputs are the parts of a bundle besides the report directory.
type Inputs struct {
	// Arguments is the command line, and Paths are the files of flags that it omits.
	Arguments, Paths []string
	Implementation   []byte
	KindConfigs      [][]byte
	Log              string
}

// Write adds the inputs to the report directory dir, and anonymizes every file in it. It returns the anonymized command line.
func (b *Bundle) Write(dir string, in Inputs) (arguments []string, err error) {
	r, err := report.Open(dir)
	if err != nil {
		return nil, err
	}
	if r.Selection != nil {
		r.Selection.Arguments, r.Selection.RerunFlags = b.hideFlags(r.Selection.Arguments), b.hideFlags(r.Selection.RerunFlags)
	}
	arguments = b.hideFlags(in.Arguments)
	claim, err := b.hideLoadBalancerAnnotations(r, in.Implementation)
	if err != nil {
		return nil, err
	}
	for _, config := range in.KindConfigs {
		b.addKindConfig(string(config))
	}
	for _, a := range r.Candidate.ExternalClientIPs {
		b.addHost(a.String(), "")
	}
	for _, path := range in.Paths {
		b.values.Add(path, "FILE")
	}
	b.addMachine()
	b.addNodes()
	b.values.Keep(publicText(r) + strings.Join(b.flags, " "))
	for _, p := range b.phrases {
		b.values.Add(p[0], p[1])
	}

	added := map[string]string{bundle.ImplementationFile: string(claim), bundle.LogFile: in.Log}
	for i, config := range in.KindConfigs {
		added[kindConfigName(i)] = redact.Config(string(config))
	}
	for name, text := range added {
		if err := wholefile.Write(filepath.Join(dir, name), []byte(b.replace(text)), 0o644); err != nil {
			return nil, err
		}
	}
	if err := b.rewriteFiles(dir, redact.Record(r, b.replace), added); err != nil {
		return nil, err
	}
	return redact.Record(arguments, b.replace), nil
}

// An API server names the user in each refusal, and a TLS error lists the server's names. The kubeconfig need not have either.
var (
	userPattern        = regexp.MustCompile(`(User\s+\\*")[^"\\]+`)
	serverNamesPattern = regexp.MustCompile(`(valid\s+for\s+)(?:\S+,\s+)+(not\s)`)
)

func (b *Bundle) replace(text string) string {
	text = b.values.Replace(redact.Credentials(text))
	if strings.Contains(text, "User") {
		text = userPattern.ReplaceAllString(text, "${1}"+userPlaceholder)
	}
	if strings.Contains(text, "x509") {
		text = serverNamesPattern.ReplaceAllString(text, "${1}"+serverPlaceholder+", $2")
	}
	return text
}

var jsonFace = report.Face{File: report.JSONFile, Render: func(r *report.Report) ([]byte, error) {
	data, err := json.MarshalIndent(r, "", "  ")
	return append(data, '\n'), err
}}

// rewriteFiles anonymizes the files of the report directory. The formats are rendered again from r, so that no escaping hides a value, and so that
// they match it when the bundle is verified. It fails if a file of the user's would have to change.
func (b *Bundle) rewriteFiles(dir string, r *report.Report, skip map[string]string) error {
	if problems := r.Problems(); len(problems) > 0 {
		return fmt.Errorf("the anonymized report is inconsistent: %w", problems[0])
	}
	files, err := bundle.Open(dir)
	if err != nil {
		return err
	}
	changed := map[string][]byte{}
	for _, face := range append(slices.Clip(report.Faces), jsonFace) {
		if changed[face.File], err = face.Render(r); err != nil {
			return err
		}
	}
	for name, data := range files {
		if _, skipped := skip[name]; skipped || changed[name] != nil || name == owned.RecordFile || strings.HasPrefix(name, report.PreviousFolder+"/") {
			continue // sealing removes the last two
		}
		if text := b.replace(string(data)); text != string(data) {
			changed[name] = []byte(text)
		}
	}
	return owned.Reports.Update(dir, func(d *owned.Dir) error { return d.Write(changed) })
}

// publicText returns what a bundle says whatever cluster it is from: the catalogue, the names of checks, and what the submitter publishes on purpose.
func publicText(r *report.Report) string {
	var text strings.Builder
	for _, pattern := range []string{"spec/*", "words/*"} {
		names, _ := fs.Glob(fixtures.Files, pattern) // the pattern is valid
		for _, name := range names {
			text.Write(fixtures.Read(name))
		}
	}
	for i := range r.Checks {
		fmt.Fprintln(&text, r.Checks[i].Check, r.Checks[i].Title, r.Checks[i].Location)
	}
	c := &r.Candidate
	fmt.Fprintln(&text, r.Submitter, r.SuiteVersion, c.Implementation, c.Version, c.DataPlane, c.Components, c.Declarations, c.LoadBalancer.Class)
	return text.String()
}
