package report

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
)

// The warning depends on the NewerThanSupported field of the report, not on this binary, so every release renders a report the same way.
func TestEveryFormatSaysThatAReleaseIsNewerThanSupported(t *testing.T) {
	formats := append([]Format{
		{Name: "json", Render: func(r *Report) ([]byte, error) { return json.Marshal(r) }},
		{Name: "text", Render: func(r *Report) ([]byte, error) {
			var b bytes.Buffer
			r.WriteSummary(&b, Palette{})
			return b.Bytes(), nil
		}},
	}, DefaultFormats()...)
	for _, newest := range []string{"", "1.77"} {
		r := Build(Run{Candidate: candidate.Description{Implementation: "kubernetes", Version: "v1.99.0", NewerThanSupported: newest}}, nil)
		for _, f := range formats {
			out, err := f.Render(r)
			says := bytes.Contains(out, []byte("1.77")) && bytes.Contains(out, []byte("newer"))
			if err != nil || says != (newest != "") {
				t.Errorf("%s with %q: says so: %t, error %v", f.Name, newest, says, err)
			}
		}
	}
}
