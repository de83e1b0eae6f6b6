package report

import (
	"fmt"
	"strings"
)

// untypedSentence describes a failure without structured cases, as in older reports. Traffic failures still have their cases as text.
func (v *failureView) untypedSentence() string {
	text := v.message
	if f := v.Check.Failure; f.Message == v.message {
		for _, c := range f.Cases {
			if !c.Met {
				text = fmt.Sprintf("%s to %s: expected %s, observed %s", c.Clients, strings.Join(c.To, ", "), c.Expected, c.Observed)
				break
			}
		}
	}
	return visible(cut(strings.Join(strings.Fields(text), " "), 2*failureWidth))
}
