package words

// Results are the keys of the six words in which people read a result, the best first.
var Results = []string{"passed", "known-deviation", "not-applicable", "not-tested", "inconclusive", "failed"}

// resultOf has the result for each verdict that reports store.
var resultOf = map[string]string{
	"conformant": "passed", "conformant-in-part": "passed",
	"non-conformant": "failed", "unexpected-pass": "failed",
	"known deviation": "known-deviation", "fails-as-expected": "known-deviation",
	"unknown": "inconclusive", "blocked": "inconclusive",
	"not judged": "not-tested", "not applicable": "not-applicable",
}

// Result is the word for the stored verdict of a check, a requirement, a behavior or a profile. A blocked requirement is
// inconclusive; report.Report.Results tells which of them have failed. Any other text is treated as by Named.
func Result[V ~string](verdict V) Phrase {
	if key, ok := resultOf[string(verdict)]; ok {
		return Say(key)
	}
	return Named(string(verdict))
}

// ofRun has the key for each verdict that is worded differently for a whole run.
var ofRun = map[string]string{
	"conformant": "conformant", "conformant-in-part": "conformant-in-part", "non-conformant": "non-conformant", "fails-as-expected": "non-conformant-as-expected",
}
