// Package differential compares the reference API server with kube-apiserver. Start at Replay, which sends the requests of a recorded Case
// to any API server.
package differential

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/service-conformance/conformance/fixtures"

	"go.yaml.in/yaml/v3"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

// Decision is how a difference was resolved.
type Decision string

const (
	// Corrected means that the reference was wrong, and now responds like kube-apiserver.
	Corrected Decision = "reference-corrected"
	// Deviation means that the reference follows the documentation and kube-apiserver does not.
	Deviation Decision = "deviation"
	// Tolerated means that the behavior is unspecified, so the reference stays as it is.
	Tolerated Decision = "tolerated"
)

var decisions = []Decision{Corrected, Deviation, Tolerated}

// Case is one recorded kind of difference, with the requests that show it.
type Case struct {
	// Name is the file name without its extension.
	Name string `yaml:"-"`
	// Class is the case's ID, a letter and a number such as W1.
	Class string `yaml:"class"`
	// Operation describes what the client does.
	Operation string `yaml:"operation"`
	// Kubernetes describes kube-apiserver's response. Now describes the reference implementation's current response, if it differs, and Before
	// its earlier response. If Now is empty and the decision is not Corrected, Before is shown instead.
	Before     string `yaml:"before"`
	Now        string `yaml:"now"`
	Kubernetes string `yaml:"kubernetes"`
	// Decided is how the difference was resolved. Why gives the reason in one sentence.
	Decided Decision `yaml:"decided"`
	Why     string   `yaml:"why"`
	// Requirement is the requirement that the case concerns. It is mandatory for a deviation.
	Requirement spec.ID `yaml:"requirement"`
	// Steps are the requests, in order.
	Steps []Step `yaml:"steps"`
}

// Step is one request and its expected response. In all its strings, {namespace} stands for the replay's namespace.
type Step struct {
	// Request is a method and a path with its query.
	Request string `yaml:"request"`
	// Type is the Content-Type of the body, JSON by default. Accept is the optional Accept header.
	Type   string `yaml:"type"`
	Accept string `yaml:"accept"`
	// Body is sent verbatim if it is a scalar, and as JSON otherwise.
	Body yaml.Node `yaml:"body"`
	// Kubernetes is kube-apiserver's response. Reference is the reference implementation's response, if it differs.
	Kubernetes Answer  `yaml:"kubernetes"`
	Reference  *Answer `yaml:"reference"`
}

// Answer holds the parts of a response that are compared.
type Answer struct {
	Code int `yaml:"code"`
	// Reason and Causes come from the Status of a rejected request. Causes are field paths, in any order.
	Reason string   `yaml:"reason"`
	Causes []string `yaml:"causes"`
	// Warnings are all warnings, in any order.
	Warnings []string `yaml:"warnings"`
	// Object maps body paths, such as items.0.metadata.name, to values. null matches an absent or null field, and "*" any other value.
	Object map[string]any `yaml:"object"`
	// Or is an equally valid response, for example when the result depends on whether storage has been compacted.
	Or *Answer `yaml:"or"`
}

// RecordedRanges returns the Service CIDRs of the server whose responses were recorded.
func RecordedRanges() []netip.Prefix {
	return []netip.Prefix{netip.MustParsePrefix("10.96.0.0/24"), netip.MustParsePrefix("fd00:10:96::/112")}
}

// Recorded returns the built-in cases.
func Recorded() ([]Case, error) {
	folder, err := fs.Sub(fixtures.Files, "differential")
	if err != nil {
		return nil, err
	}
	return Load(folder)
}

// Load reads the *.yaml cases in a directory, and returns them sorted by Case.Class.
func Load(folder fs.FS) ([]Case, error) {
	names, err := fs.Glob(folder, "*.yaml")
	if err != nil {
		return nil, err
	}
	cases := make([]Case, 0, len(names))
	for _, name := range names {
		data, err := fs.ReadFile(folder, name)
		if err != nil {
			return nil, err
		}
		c, err := Parse(name, data)
		if err != nil {
			return nil, err
		}
		cases = append(cases, c)
	}
	slices.SortStableFunc(cases, func(a, b Case) int { return compareClasses(a.Class, b.Class) })
	for i := range cases[min(1, len(cases)):] {
		if cases[i].Class == cases[i+1].Class {
			return nil, fmt.Errorf("%s.yaml and %s.yaml are both of class %s", cases[i].Name, cases[i+1].Name, cases[i].Class)
		}
	}
	return cases, nil
}

var classPattern = regexp.MustCompile(`^([A-Z])([0-9]+)$`)

// compareClasses orders case IDs by descending letter, then by ascending number: W2, W10, K1.
func compareClasses(a, b string) int {
	x, y := classPattern.FindStringSubmatch(a), classPattern.FindStringSubmatch(b)
	m, _ := strconv.Atoi(x[2]) // classPattern guarantees digits
	n, _ := strconv.Atoi(y[2])
	return cmp.Or(cmp.Compare(y[1], x[1]), cmp.Compare(m, n))
}

// Parse reads a case from the content of a file. The error names the file and, where it can, the line.
func Parse(file string, data []byte) (Case, error) {
	if _, err := yamlfile.Parse(file, data); errors.Is(err, yamlfile.ErrLimit) {
		return Case{}, err
	}
	var c Case
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	decoder.KnownFields(true)
	if err := decoder.Decode(&c); err != nil {
		return Case{}, fmt.Errorf("%s%s", file, formatYAMLError(err))
	}
	if err := decoder.Decode(&Case{}); !errors.Is(err, io.EOF) {
		return Case{}, fmt.Errorf("%s: there is more than one case", file)
	}
	c.Name = strings.TrimSuffix(path.Base(file), ".yaml")
	if err := c.validate(); err != nil {
		return Case{}, fmt.Errorf("%s: %w", file, err)
	}
	return c, nil
}

var (
	yamlLinePattern     = regexp.MustCompile(`line (\d+): (.*)`)
	unknownFieldPattern = regexp.MustCompile(`^field (\S+) not found in type .*`)
)

// formatYAMLError formats the first error from the YAML decoder as ":LINE: MESSAGE".
func formatYAMLError(err error) string {
	if errors.Is(err, io.EOF) {
		return ": there is no case"
	}
	found := yamlLinePattern.FindStringSubmatch(err.Error())
	if found == nil {
		return ": " + strings.TrimPrefix(err.Error(), "yaml: ")
	}
	return ":" + found[1] + ": " + unknownFieldPattern.ReplaceAllString(found[2], `unknown field "$1"`)
}

func (c *Case) validate() error {
	for _, field := range []struct{ name, value string }{
		{"operation", c.Operation}, {"kubernetes", c.Kubernetes}, {"why", c.Why},
	} {
		if field.value == "" {
			return fmt.Errorf("%s is missing", field.name)
		}
	}
	switch {
	case !classPattern.MatchString(c.Class):
		return fmt.Errorf("class %q must be a letter followed by a number, such as W1", c.Class)
	case !slices.Contains(decisions, c.Decided):
		return fmt.Errorf("decided is %q, but must be one of %q", c.Decided, decisions)
	case c.Requirement != "" && spec.Default().Get(c.Requirement) == nil:
		return fmt.Errorf("unknown requirement %s", c.Requirement)
	case c.Decided == Deviation && c.Requirement == "":
		return errors.New("a deviation must specify its requirement")
	case len(c.Steps) == 0:
		return errors.New("there are no steps")
	}
	differs := false
	for i, s := range c.Steps {
		if method, path, ok := strings.Cut(s.Request, " "); !ok || method == "" || !strings.HasPrefix(path, "/") {
			return fmt.Errorf("request %d must be a method and a path, got %q", i+1, s.Request)
		}
		if s.Kubernetes.Code == 0 || s.Reference != nil && s.Reference.Code == 0 {
			return fmt.Errorf("the response to request %d has no status code", i+1)
		}
		differs = differs || s.Reference != nil
	}
	if differs == (c.Decided == Corrected) && c.Now == "" {
		return fmt.Errorf("decided is %s, which contradicts the recorded responses", c.Decided)
	}
	return nil
}

// AnswerNow returns a description of the reference implementation's current response.
func (c *Case) AnswerNow() string {
	switch {
	case c.Now != "":
		return c.Now
	case c.Decided == Corrected:
		return "Same."
	}
	return cmp.Or(c.Before, "Differs.")
}

// body returns the request body of a step, or nil.
func (s *Step) body() ([]byte, error) {
	switch {
	case s.Body.Kind == 0:
		return nil, nil
	case s.Body.Kind == yaml.ScalarNode:
		return []byte(s.Body.Value), nil
	}
	var content any
	if err := s.Body.Decode(&content); err != nil {
		return nil, err
	}
	return json.Marshal(content)
}
