package report

// junitFlake has its text in a child element, because Jenkins ignores the element's own text.
type junitFlake struct {
	Message string `xml:"message,attr"`
	Type    string `xml:"type,attr,omitempty"`
	Text    string `xml:"stackTrace"`
}

// flakyFailures returns the failure of a check that passed on a retry, as the flakyFailure element that Maven Surefire and Jenkins use.
func (c *CheckVerdict) flakyFailures() []junitFlake {
	text := c.retryText()
	if text == "" {
		return nil
	}
	return []junitFlake{{Message: oneLine(text), Type: "failed before a retry", Text: text}}
}

// prowJUnit is like JUnit, but adds a failed test case before each case that passed on a retry. Prow's Spyglass needs that pair to show a
// flake (classifyTests in pkg/spyglass/lenses/junit). Other tools would count a failure, so the format is opt-in.
func (r *Report) prowJUnit() ([]byte, error) {
	suites := r.junitSuites()
	for i := range suites {
		s := &suites[i]
		var cases []junitCase
		for _, j := range s.Cases {
			if len(j.Flaky) > 0 && j.Skipped == nil {
				cases = append(cases, junitCase{Name: j.Name, Classname: j.Classname, Time: seconds(0), Failure: new(junitMessage(j.Flaky[0]))})
				s.Tests, s.Failures, j.Flaky = s.Tests+1, s.Failures+1, nil
			}
			cases = append(cases, j)
		}
		s.Cases = cases
	}
	return r.junitFile(suites)
}
