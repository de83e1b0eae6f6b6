package words

// Results lists the message keys of the six results that reports show, from best to worst.
var Results = []string{"passed", "known-deviation", "not-applicable", "not-tested", "inconclusive", "failed"}

// resultKeyByVerdict maps each verdict, as report.json spells it, to the message key of the result that is shown for it.
var resultKeyByVerdict = map[string]string{
	"conformant": "passed", "conformant-in-part": "passed",
	"non-conformant": "failed", "unexpected-pass": "failed", "new-failure": "failed",
	"known deviation": "known-deviation", "fails-as-expected": "expected-failure",
	"unknown":    "inconclusive",
	"not judged": "not-tested", "not applicable": "not-applicable",
}

// Result returns the message to show for the verdict of a check, requirement, behavior or profile.
// An unknown verdict is translated by the function Named.
func Result[V ~string](verdict V) Phrase {
	if key, ok := resultKeyByVerdict[string(verdict)]; ok {
		return Say(key)
	}
	return Named(string(verdict))
}

// runVerdictKeys maps the verdict of a whole run to its message key. It lists only the verdicts that are worded differently for a single check.
var runVerdictKeys = map[string]string{
	"conformant": "conformant", "conformant-in-part": "conformant-in-part", "non-conformant": "non-conformant", "fails-as-expected": "non-conformant-as-expected",
}
