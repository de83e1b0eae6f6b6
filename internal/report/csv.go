package report

import (
	"bytes"
	"encoding/csv"
	"strings"

	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
)

// CSV renders a row for each requirement of the run, for a spreadsheet.
func (r *Report) CSV() ([]byte, error) {
	rows := [][]string{{"requirement", "level", "feature", "profile", "result", "finding", "statement"}}
	for i := range r.Requirements {
		v, finding := &r.Requirements[i], ""
		if v.Verdict != result.Conformant {
			finding = visible(r.Finding(v))
		}
		if strings.IndexAny(finding, "=+-@") == 0 { // a spreadsheet would take it for a formula
			finding = "'" + finding
		}
		if q := r.catalogue().Get(v.ID); q != nil {
			rows = append(rows, []string{string(v.ID), string(v.Level), q.Feature, string(v.Profile), words.Result(v.Words()).String(), finding, q.Statement})
		}
	}
	var out bytes.Buffer
	err := csv.NewWriter(&out).WriteAll(rows)
	return out.Bytes(), err
}
