package words

// Results are the message keys of the six results that reports show, from best to worst.
var Results = []string{"passed", "known-deviation", "not-applicable", "not-tested", "inconclusive", "failed"}

// resultKeyOfVerdict maps each verdict, as report.json spells it, to the message key of the result that is shown for it.
var resultKeyOfVerdict = map[string]string{
	"conformant": "passed", "conformant-in-part": "passed",
	"non-conformant": "failed", "unexpected-pass": "failed",
	"known deviation": "known-deviation", "fails-as-expected": "known-deviation",
	"unknown": "inconclusive", "blocked": "inconclusive",
	"not judged": "not-tested", "not applicable": "not-applicable",
}

// Result returns the message to show for the verdict of a check, requirement, behavior or profile. "blocked" is shown as
// inconclusive, although report.Report.Results may list it as failed. Text that is not such a verdict is passed to Named.
func Result[V ~string](verdict V) Phrase {
	if key, ok := resultKeyOfVerdict[string(verdict)]; ok {
		return Say(key)
	}
	return Named(string(verdict))
}

// runVerdictKeys has the message key for each verdict that is worded differently for a whole run.
var runVerdictKeys = map[string]string{
	"conformant": "conformant", "conformant-in-part": "conformant-in-part", "non-conformant": "non-conformant", "fails-as-expected": "non-conformant-as-expected",
}
