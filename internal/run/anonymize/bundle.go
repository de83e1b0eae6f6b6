// Package anonymize builds a bundle from what may be published. Inputs are copied field by field, with placeholders for the private ones,
// and all other files are rendered from the anonymized report. Start with Bundle.Write.
package anonymize

import (
	"cmp"
	"io"
	"net/netip"
	"regexp"
	"strings"
	"sync"

	"github.com/spf13/pflag"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/util/redact"
)

// Bundle collects the private values of a run.
type Bundle struct {
	mu          sync.Mutex          // clusters are added concurrently
	values      redact.Table        // what an error may quote
	inRequests  map[string]bool     // those values that checks also write: the names and addresses of nodes and clients
	nodes       map[string][]string // the addresses and DNS names of each node
	addresses   []string            // other IP addresses
	directories []string
}

// New returns a Bundle that knows no cluster yet.
func New() *Bundle { return &Bundle{nodes: map[string][]string{}, inRequests: map[string]bool{}} }

// Inputs are the parts of a bundle besides the report directory.
type Inputs struct {
	// Arguments is the command line as a report has it, Flags defines its flags, and Paths are the files of flags that it omits.
	Arguments, Paths []string
	Flags            *pflag.FlagSet
	Implementation   []byte
	KindConfigs      [][]byte
	// Out is told about files that were moved out of the bundle.
	Out io.Writer
}

// Write replaces the content of the report directory dir by that of a bundle. It returns the anonymized command line.
func (b *Bundle) Write(dir string, in Inputs) (arguments []string, err error) {
	r, err := report.Open(dir)
	if err != nil {
		return nil, err
	}
	inputs := map[string][]byte{}
	for i, config := range in.KindConfigs {
		if inputs[kindConfigName(i)], err = b.hideKindConfig(config); err != nil {
			return nil, err
		}
	}
	claim, err := b.hideLoadBalancerAnnotations(r, in.Implementation)
	if err != nil {
		return nil, err
	}
	arguments = b.hideFlags(in.Flags, in.Arguments)
	selection := b.hideSelection(in.Flags, r.Selection)
	r.Selection = nil // it is complete, so it is not searched
	r = redact.Record(r, valueHider("annotations", foreignAnnotations(&r.Candidate)))
	for i := range r.Ended {
		r.Ended[i].Log = "" // it is not in the bundle
	}

	for _, a := range r.Candidate.ExternalClientIPs {
		b.addHost(a.String(), "")
	}
	for _, path := range in.Paths {
		b.addFile(path, "FILE")
	}
	b.addMachine()
	b.addNodes(serviceCIDRs(selection))
	b.keepOwnWords(r, in.Flags)
	r = redact.Record(r, b.replace)
	r.Selection = selection
	inputs[bundle.ImplementationFile] = []byte(commentPattern.ReplaceAllStringFunc(redact.Report(string(claim)), b.replace))
	return arguments, writeFiles(dir, r, inputs, in.Out)
}

var commentPattern = regexp.MustCompile(`(?m)(^|\s)#.*`)

func serviceCIDRs(s *report.Selection) (all []netip.Prefix) {
	for _, entry := range cmp.Or(s, &report.Selection{}).ServiceCIDRs {
		cidrs, _ := spec.ParseUsableServiceCIDRs(entry) // the run has parsed them
		all = append(all, cidrs...)
	}
	return all
}

// An API server names the user in each refusal, and a TLS error lists the server's names. The kubeconfig need not have either.
var (
	userPattern        = regexp.MustCompile(`(User\s+\\*")[^"\\]+`)
	contextPattern     = regexp.MustCompile(`(\bcontext\s+\\*")[^"\\]+`)
	serverNamesPattern = regexp.MustCompile(`(valid\s+for\s+)(?:\S+,\s+)+(not\s)`)
)

func (b *Bundle) replace(text string) string {
	text = b.values.Replace(text)
	if strings.Contains(text, "User") {
		text = userPattern.ReplaceAllString(text, "${1}"+userPlaceholder)
	}
	if strings.Contains(text, "context") {
		text = contextPattern.ReplaceAllString(text, "${1}"+contextPlaceholder)
	}
	if strings.Contains(text, "x509") {
		text = serverNamesPattern.ReplaceAllString(text, "${1}"+serverPlaceholder+", $2")
	}
	return text
}
