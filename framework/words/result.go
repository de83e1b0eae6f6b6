package words

// Results are the message keys of the six results that people see, the best first.
var Results = []string{"passed", "known-deviation", "not-applicable", "not-tested", "inconclusive", "failed"}

// resultOf maps each stored verdict to the message key of its result.
var resultOf = map[string]string{
	"conformant": "passed", "conformant-in-part": "passed",
	"non-conformant": "failed", "unexpected-pass": "failed",
	"known deviation": "known-deviation", "fails-as-expected": "known-deviation",
	"unknown": "inconclusive", "blocked": "inconclusive",
	"not judged": "not-tested", "not applicable": "not-applicable",
}

// Result returns the message for the stored verdict of a check, a requirement, a behavior or a profile. A blocked
// requirement is inconclusive, unless report.Report.Results lists it as failed. Any other text is passed to Named.
func Result[V ~string](verdict V) Phrase {
	if key, ok := resultOf[string(verdict)]; ok {
		return Say(key)
	}
	return Named(string(verdict))
}

// runVerdictKeys has the message key for each verdict that is worded differently for a whole run.
var runVerdictKeys = map[string]string{
	"conformant": "conformant", "conformant-in-part": "conformant-in-part", "non-conformant": "non-conformant", "fails-as-expected": "non-conformant-as-expected",
}
