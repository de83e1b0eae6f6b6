package bundle

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
)

// verdictPatterns maps each rendered file to a pattern that extracts the overall verdict, whichever release wrote the file.
var verdictPatterns = map[string]*regexp.Regexp{
	report.HTMLFile:         regexp.MustCompile(`<p class="verdict \w*"><strong[^>]*>([^<]*)<`),
	report.MarkdownFile:     regexp.MustCompile(`\A# .*: (.*?)(?: \(.*\))?\n`),
	report.YAMLFile:         regexp.MustCompile(`\nverdict: (.*)`),
	report.JUnitFile:        junitVerdictPattern,
	report.RequirementsFile: junitVerdictPattern,
}

var junitVerdictPattern = regexp.MustCompile(`<property name="verdict" value="([^"]*)"`)

// verifyRenderedByOtherBuild compares report.json with files that another build rendered, in ways that do not depend on wording.
func verifyRenderedByOtherBuild(files Files, r *report.Report) (findings []string) {
	stored := string(r.AsStored().Verdict)
	accepted := []string{stored, words.Named(stored).String(), words.Named(string(r.Conclusion())).String()}
	for _, name := range slices.Sorted(maps.Keys(verdictPatterns)) {
		if data, ok := files[name]; ok {
			if m := verdictPatterns[name].FindSubmatch(data); m == nil || !slices.Contains(accepted, string(m[1])) {
				findings = append(findings, fmt.Sprintf("%s does not state the verdict of %s", name, report.JSONFile))
			}
		}
	}
	if data, ok := files[report.JUnitFile]; ok {
		if err := compareJUnit(data, r); err != nil {
			findings = append(findings, fmt.Sprintf("%s does not match %s: %v", report.JUnitFile, report.JSONFile, err))
		}
	}
	return findings
}

// compareJUnit compares each check's outcome and skip reason with the JUnit test case at the same position. It decodes one test case at a
// time, without its output, to bound the input of the XML decoder.
func compareJUnit(data []byte, r *report.Report) error {
	const start, maxCase = "<testcase ", 1 << 20
	_, rest, _ := bytes.Cut(data, []byte(start))
	for i := range r.Checks {
		c := &r.Checks[i]
		var text []byte
		text, rest, _ = bytes.Cut(rest, []byte(start))
		text, _, _ = bytes.Cut(text, []byte("<system-out>"))
		var got struct {
			Properties struct{} `xml:"properties"` // only some schema 1 reports have this element
			Name       string   `xml:"name,attr"`
			Outcome    *struct {
				Message string `xml:"message,attr"`
			} `xml:",any"`
		}
		if len(text) > maxCase || xml.Unmarshal(slices.Concat([]byte(start), text, []byte("</testcase>")), &got) != nil {
			return fmt.Errorf("no valid test case for check %q", c.DisplayName())
		}
		// The name of a test case starts with the check's requirement, unless the check has moved there and kept its ID.
		id, _, _ := strings.Cut(c.StoredName(), ": ")
		named := strings.HasPrefix(got.Name, id) && strings.HasSuffix(got.Name, result.DisplayName("", c.ServiceCIDR)) ||
			got.Name == result.DisplayName(catalogues.StableName(r.Catalogue, c.Check), c.ServiceCIDR)
		same := named && (got.Outcome == nil) == (c.Verdict == result.Conformant)
		if same && c.Verdict == result.NotApplicable {
			same = stripControlCharacters(strings.TrimPrefix(got.Outcome.Message, "not applicable: ")) == stripControlCharacters(c.Reason)
		}
		if !same {
			return fmt.Errorf("check %q has a different result", c.DisplayName())
		}
	}
	return nil
}

// stripControlCharacters removes control characters, because XML cannot hold some of them.
func stripControlCharacters(text string) string {
	return strings.Join(strings.FieldsFunc(text, unicode.IsControl), "")
}
