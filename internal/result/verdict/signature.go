package verdict

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Signature is the text of a failed case, as listed in the `cases` field of old expected-failure files (baselines). Its wording must not change.
type Signature struct {
	Settings    string `json:"settings,omitempty"`
	Step        string `json:"step,omitempty"`
	Subject     string `json:"subject,omitempty"`
	Request     string `json:"request,omitempty"`
	Client      string `json:"client,omitempty"`
	Destination string `json:"destination,omitempty"`
	Expected    string `json:"expected,omitempty"`
	Observed    string `json:"observed,omitempty"`
}

// Signatures returns the distinct signatures of the failed cases.
func (o *Outcome) Signatures() (all []Signature) {
	for i := range o.Observations {
		c := &o.Observations[i]
		if c.Met {
			continue
		}
		mask := Mask
		if o.Varies {
			mask = func(text string) string { return numbersPattern.ReplaceAllString(Mask(text), "*") }
		}
		s := Signature{
			Step: mask(c.Step), Subject: mask(c.Subject), Request: mask(c.Request), Client: c.Client.Kind,
			Destination: strings.TrimSpace(c.Destination.Kind + " " + c.Destination.Protocol),
			Expected:    c.Expected.signature(mask), Observed: c.Observed.signature(mask),
		}
		if !o.Varies {
			s.Settings = strings.Join(o.Settings, " ")
		}
		if !slices.Contains(all, s) {
			all = append(all, s)
		}
	}
	return all
}

// signature returns the observation as text for a Signature. It omits how often each result occurred, and which backend answered.
func (o *Observation) signature(mask func(string) string) string {
	var parts []string
	for _, t := range o.Results {
		parts = append(parts, t.Result)
	}
	slices.Sort(parts)
	if o.Status != 0 {
		parts = append(parts, strconv.Itoa(o.Status))
	}
	if o.Text != "" && len(o.Results) == 0 {
		parts = append(parts, mask(o.Text))
	}
	return strings.Join(slices.Compact(parts), ", ")
}

// Mask replaces with "*" what the run or the server chooses: namespaces, UIDs, times, resource versions, addresses and node ports.
func Mask(text string) string { return runSpecificPattern.ReplaceAllString(text, "*") }

var runSpecificPattern = regexp.MustCompile(strings.Join([]string{
	`conformance-[a-z0-9-]+`,
	`[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}`,
	`\d{4}-\d\d-\d\d[T ][0-9:.]+Z?`,
	`(?i:resourceVersion)\W{1,5}\d+`,
	`\b\d{1,3}(?:\.\d{1,3}){3}\b`,
	`(?i:\b[0-9a-f]{1,4}(?::[0-9a-f]{0,4}){2,7})`,
	`\b3(?:[01]\d{3}|2[0-7]\d\d)\b`,
	`\b\d+(?:\.\d+)?(?:ms|µs|s|m\d+(?:\.\d+)?s)\b`,
}, "|"))

// numbersPattern matches a number or a list of numbers, including numbers that are already masked as "*".
var numbersPattern = regexp.MustCompile(`[\d*]+(?:[., ]+[\d*]+)*`)
