package report

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

type junitSuites struct {
	XMLName  xml.Name     `xml:"testsuites"`
	Name     string       `xml:"name,attr"`
	Tests    int          `xml:"tests,attr"`
	Failures int          `xml:"failures,attr"`
	Errors   int          `xml:"errors,attr"`
	Time     string       `xml:"time,attr"`
	Suites   []junitSuite `xml:"testsuite"`
}

type junitSuite struct {
	Name       string          `xml:"name,attr"`
	Tests      int             `xml:"tests,attr"`
	Failures   int             `xml:"failures,attr"`
	Errors     int             `xml:"errors,attr"`
	Skipped    int             `xml:"skipped,attr"`
	Time       string          `xml:"time,attr"`
	Timestamp  string          `xml:"timestamp,attr"`
	Properties []junitProperty `xml:"properties>property"`
	Cases      []junitCase     `xml:"testcase"`
	seconds    float64
}

type junitProperty struct {
	Name  string `xml:"name,attr"`
	Value string `xml:"value,attr"`
}

type junitCase struct {
	Name      string        `xml:"name,attr"`
	Classname string        `xml:"classname,attr"`
	Time      string        `xml:"time,attr"`
	Failure   *junitMessage `xml:"failure"`
	Error     *junitMessage `xml:"error"`
	Skipped   *junitMessage `xml:"skipped"`
	Output    string        `xml:"system-out,omitempty"`
	// Flaky follows the output, where the verification of a report stops reading a test case.
	Flaky []junitFlake `xml:"flakyFailure"`

	seconds float64
}

type junitMessage struct {
	Message string `xml:"message,attr"`
	Type    string `xml:"type,attr,omitempty"`
	Text    string `xml:",chardata"`
}

func (r *Report) junitSuite(name string, properties []junitProperty) junitSuite {
	return junitSuite{Name: name, Timestamp: r.Started.Format("2006-01-02T15:04:05"), Time: seconds(0), Properties: properties}
}

// add adds a case that took some seconds, and counts it.
func (s *junitSuite) add(j junitCase, took float64) {
	switch {
	case j.Failure != nil:
		s.Failures++
	case j.Error != nil:
		s.Errors++
	case j.Skipped != nil:
		s.Skipped++
	}
	if m := cmp.Or(j.Failure, j.Error, j.Skipped); m != nil && m.Text == "" { // GitLab shows only the body
		m.Text = m.Message
	}
	s.Tests++
	s.seconds += took
	j.Time, s.Time = seconds(took), seconds(s.seconds)
	s.Cases = append(s.Cases, j)
}

// junitFile encodes the suites that have cases.
func (r *Report) junitFile(suites []junitSuite) ([]byte, error) {
	all := junitSuites{Name: "service conformance", Time: seconds(r.TotalSeconds())}
	for _, s := range suites {
		if s.Tests > 0 {
			all.Suites = append(all.Suites, s)
		}
		all.Tests += s.Tests
		all.Failures += s.Failures
		all.Errors += s.Errors
	}
	data, err := xml.MarshalIndent(all, "", "  ")
	return append([]byte(xml.Header), append(data, '\n')...), err
}

// JUnit renders the report as JUnit XML, with a failure or an error exactly if the exit code of the run is not 0. A check is a failure or an
// error by its Effect. Any other that did not pass is skipped with the reason.
func (r *Report) JUnit() ([]byte, error) { return r.junitFile(r.junitSuites()) }

func (r *Report) junitSuites() []junitSuite {
	var suites []junitSuite
	properties, titles := r.properties(), r.titlesByCheck()
	for i := range r.Checks {
		c := &r.Checks[i]
		if len(suites) == 0 || suites[len(suites)-1].Name != c.Suite {
			suites = append(suites, r.junitSuite(c.Suite, properties))
		}
		j := c.junit(titles[i])
		if r.stoppedAfterFailure() && r.hasReason(c, verdict.Interrupted) {
			j.skipError()
		}
		j.Name = result.DisplayName(catalogues.StableName(r.Catalogue, c.Check), c.ServiceCIDR)
		if j.Failure != nil && c.Failure != nil {
			j.Failure.Text += printable("\nrerun: " + r.rerun(c, "") + "\n")
		}
		suites[len(suites)-1].add(j, c.Seconds)
	}
	return append(suites, r.unexpected(), r.asAWhole())
}

// junit is the test case of a check. Its name and its class stay the same when a sentence is reworded. title is that of its bug, if any.
func (c *CheckVerdict) junit(title string) junitCase {
	j := junitCase{Classname: "conformance." + c.Suite}
	if c.Verdict != result.Conformant { // TestGrid shows the output of a test that passed as a message in its cell
		j.Output = c.aboutText() + evidenceText(&c.Result)
	}
	j.Output, j.Flaky = j.Output+c.retryText(), c.flakyFailures()
	if first := spec.Default().Get(c.Requirements[0]); first != nil {
		j.Classname += "." + first.Feature
	}
	if len(c.BlockedBy) > 0 {
		j.Output = blockedText(c) + "\n" + j.Output
	}
	skipped := func(why, text string) { j.Skipped = &junitMessage{Message: printable(why), Text: printable(text)} }
	switch {
	case c.Effect == result.NonConformant:
		j.Failure = &junitMessage{Message: printable(cmp.Or(title, c.Line())), Type: string(result.NonConformant), Text: printable(c.junitBody())}
	case c.Effect == result.Unknown:
		why := cmp.Or(oneLine(c.alsoUnknown(c.Requirements...)), c.Line())
		j.Error = &junitMessage{Message: printable(why), Type: string(result.Unknown), Text: printable(c.junitBody())}
	case c.KnownDeviation != nil:
		skipped("known deviation: "+oneLine(c.KnownDeviation.Reason), c.junitBody())
	case c.Verdict == result.NonConformant:
		skipped(cmp.Or(title, c.Line())+" (only a SHOULD)", c.junitBody())
	case c.Verdict == result.Unknown:
		skipped("inconclusive, but only a SHOULD: "+c.Reason, "")
	case c.Verdict == result.NotJudged:
		skipped("not tested: "+c.Line(), "")
	case c.Verdict == result.NotApplicable:
		skipped("not applicable: "+c.Reason, "")
	}
	return j
}

// junitBody is the text of a failure or an error. It has the title, which the name of the test case lacks.
func (c *CheckVerdict) junitBody() string {
	if c.Failure == nil {
		return c.DisplayName() + "\n" + c.Reason + c.judgedBy() + "\n"
	}
	return failureText(c)
}

// aboutText names the check and its requirements. Jenkins' xUnit plugin rejects a file whose test cases have properties.
func (c *CheckVerdict) aboutText() string {
	var b strings.Builder
	fmt.Fprintf(&b, "check: %s\n", c.DisplayName())
	for _, id := range c.Requirements {
		known := spec.Default().Get(id)
		if known == nil {
			continue
		}
		fmt.Fprintf(&b, "requirement %s (%s): %s\n", id, known.Level, known.Statement)
		for _, source := range spec.Default().References(known) {
			fmt.Fprintf(&b, "source: %s\n", source.URL)
		}
	}
	return printable(b.String())
}

// Red reports whether the check finds a MUST not met, or cannot decide one, and no known deviation excuses it. Then the
// run cannot end well.
func (c *CheckVerdict) Red() bool {
	worst := c.onMusts(isMust)
	return c.Effect != "" || worst == result.NonConformant || worst == result.Unknown
}

// StableName names the check and its range, the same when its title is reworded.
func (c *CheckVerdict) StableName() string {
	name := checkid.JUnitName(c.Check)
	if c.ServiceCIDR != "" {
		name += " [" + c.ServiceCIDR + "]"
	}
	return name
}

// properties say of what the run was, and what it found.
func (r *Report) properties() []junitProperty {
	o := r.Overview()
	name, version := r.Candidate.Implementation, r.Candidate.Version
	if proxy := r.Candidate.DataPlane; name == catalogues.Kubernetes && proxy.Name != "" && proxy.Name != catalogues.KubeProxy {
		name, version = proxy.Name, proxy.Version
	}
	all := []junitProperty{
		{"implementation", name}, {"version", version}, {"tier", r.Candidate.Tier},
		{"suiteVersion", r.SuiteVersion}, {"seed", fmt.Sprint(r.Seed)}, {"verdict", string(o.Verdict)}, {"judged", r.judged()},
		{"subject", o.Subject}, {"scope", o.Scope}, {"catalogueVersion", o.Catalogue},
	}
	if o.NewerThanSupported != "" {
		all = append(all, junitProperty{"newerThanSupported", o.NewerThanSupported})
	}
	return r.withUserProperties(all)
}

// unexpected is a suite of failures, one for each expected failure that passed.
func (r *Report) unexpected() junitSuite {
	s := r.junitSuite("expectations", nil)
	for _, x := range r.UnexpectedPasses {
		s.add(junitCase{
			Name: string(x.Requirement) + ": known deviation", Classname: "conformance.expectations",
			Failure: &junitMessage{Message: "a known deviation did not occur: update the list", Type: "unexpected pass", Text: printable(x.Reason)},
		}, 0)
	}
	return s
}

// asAWhole is a suite of errors of the run itself, without cases if it has none. A run that was cut off, or judged what
// had ended, is no pass, though all that it saw may be.
func (r *Report) asAWhole() junitSuite {
	s := r.junitSuite("run", r.properties())
	fail := func(name, message string) {
		s.add(junitCase{
			Name: name, Classname: "conformance.run", Error: &junitMessage{Message: printable(message), Type: "unknown", Text: printable(message)},
		}, 0)
	}
	if r.Interrupted {
		message := fmt.Sprintf("interrupted: %s did not finish", counted(r.CutOff(), "check"))
		j := junitCase{Name: "judges every check", Classname: "conformance.run", Error: &junitMessage{Message: message, Type: "unknown"}}
		if r.stoppedAfterFailure() {
			j.skipError()
		}
		s.add(j, 0)
	}
	for _, e := range r.Ended {
		fail(e.Program+" runs until the end", e.How)
	}
	if r.NotRun > 0 && !r.Interrupted {
		fail("judges every check", counted(r.NotRun, "check")+" gave no result")
	}
	for i, line := range r.ObjectionLines() {
		o := r.Objections[i]
		fail(map[verdict.Reason]string{verdict.SetupFailed: "sets up what the checks need", verdict.Incomplete: "tests every selected MUST", verdict.Undecided: "tests " + o.Part}[o.Reason], line)
	}
	if r.Verdict == result.NotApplicable || r.Verdict == result.NotJudged {
		fail("decides something", r.verdictOnMusts())
	}
	return s
}

// stoppedAfterFailure reports whether the run was cut short although its verdict stood, as with --fail-fast. What did not finish
// is then skipped in JUnit, so that only the failure is red.
func (r *Report) stoppedAfterFailure() bool {
	return r.Interrupted && len(r.Ended) == 0 && r.ExitCode() == ExitNonConformant
}

// skipError turns the error of a case, if it has one, into the reason for skipping it.
func (j *junitCase) skipError() {
	if j.Error != nil {
		j.Skipped, j.Error = &junitMessage{Message: "not tested: " + j.Error.Message}, nil
	}
}

func seconds(s float64) string { return fmt.Sprintf("%.3f", s) }

// printable drops the characters that XML 1.0 cannot hold.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if r < 0x20 && r != '\n' && r != '\t' || r == 0xFFFE || r == 0xFFFF {
			return -1
		}
		return r
	}, s)
}

func evidenceText(r *result.Result) string {
	var b strings.Builder
	for _, e := range r.Evidence {
		fmt.Fprintf(&b, "%s: %s\n", e.Name, e.Value)
	}
	for _, c := range r.Convergence {
		fmt.Fprintf(&b, "%s after %.3f s\n", c.What, c.Seconds)
	}
	return printable(b.String())
}
