package collection

// NotJudged is the matrix cell of a requirement that a run did not test.
//
// Deprecated: use [NotClaimed] for a requirement that a report does not contain, and check.NotJudged for one that was not tested.
const NotJudged = "not judged"
