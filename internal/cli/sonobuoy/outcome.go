package sonobuoy

import (
	"encoding/xml"
	"io"
	"path/filepath"

	"github.com/service-conformance/conformance/internal/util/owned"
)

// outcomeFile is written next to the JUnit file of the checks. Sonobuoy reads every XML file in the results.
const outcomeFile = "junit_run.xml"

// Outcome describes how a run ended as a whole.
type Outcome struct {
	// Failed means that the implementation is not conformant. Broken means that the run was inconclusive or hit an error.
	Failed, Broken bool
	// Text is the error message or the verdict.
	Text string
}

type (
	outcomeSuites struct {
		XMLName xml.Name     `xml:"testsuites"`
		Suite   outcomeSuite `xml:"testsuite"`
	}
	outcomeSuite struct {
		Name     string      `xml:"name,attr"`
		Tests    int         `xml:"tests,attr"`
		Failures int         `xml:"failures,attr"`
		Errors   int         `xml:"errors,attr"`
		Time     string      `xml:"time,attr"`
		Case     outcomeCase `xml:"testcase"`
	}
	outcomeCase struct {
		Name      string          `xml:"name,attr"`
		Classname string          `xml:"classname,attr"`
		Failure   *outcomeMessage `xml:"failure"`
		Error     *outcomeMessage `xml:"error"`
		Output    string          `xml:"system-out,omitempty"`
	}
	outcomeMessage struct {
		Message string `xml:"message,attr"`
	}
)

// WriteOutcome writes the outcome as a single test case into ReportDir, and returns the path of the file. Sonobuoy counts test cases and ignores the exit
// code. Without this file, Sonobuoy would pass a run that was interrupted before any check failed, and would show nothing for a run that could not start.
func (r *Results) WriteOutcome(o Outcome) (path string, err error) {
	all := outcomeSuites{Suite: outcomeSuite{Name: "run", Tests: 1, Time: "0", Case: outcomeCase{Name: "the run as a whole", Classname: "conformance"}}}
	switch s := &all.Suite; {
	case o.Failed:
		s.Failures, s.Case.Failure = 1, &outcomeMessage{o.Text}
	case o.Broken:
		s.Errors, s.Case.Error = 1, &outcomeMessage{o.Text}
	default:
		s.Case.Output = o.Text
	}
	path = filepath.Join(r.ReportDir(), outcomeFile)
	return path, owned.JUnit.Stream(path, func(w io.Writer) error {
		if _, err := io.WriteString(w, xml.Header); err != nil {
			return err
		}
		encoder := xml.NewEncoder(w)
		encoder.Indent("", "  ")
		return encoder.Encode(all)
	})
}
