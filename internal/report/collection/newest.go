package collection

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/report/words"
)

const newestTableHeader = `
## The six behaviors

The newest result of each implementation, in each mode that was tested with that catalogue. Later catalogues test more.
A report of one component, such as a proxy, does not cover the behaviors of the others.

`

// newestTable renders a Markdown table with the result of each headline behavior (sixbehaviors.All) in each implementation's newest reports. The entries must be
// sorted by catalogue and then by version, newest first.
func newestTable(all []Entry) string {
	var b, others strings.Builder
	b.WriteString(newestTableHeader + "| implementation | catalogue | verdict |")
	for _, behavior := range sixbehaviors.All() {
		fmt.Fprintf(&b, " %s |", words.Say(behavior.Name))
	}
	b.WriteString("\n|" + strings.Repeat("---|", 3+len(sixbehaviors.All())) + "\n")
	newest := map[string]*Entry{}
	for i := range all {
		e, r := &all[i], all[i].Report
		if first := newest[e.Implementation]; first == nil {
			newest[e.Implementation] = e
		} else if first.Version != e.Version || first.Report.Catalogue != r.Catalogue {
			continue
		}
		name := report.MarkdownText(r.Submitter.Project + " " + r.Submitter.Version + ", " + e.Mode)
		behaviors := r.Behaviors()
		if !slices.ContainsFunc(behaviors, func(b report.BehaviorResult) bool {
			return b.Result.Key != "not-tested" && b.Result.Key != "not-applicable"
		}) {
			fmt.Fprintf(&others, "- [%s](%s), catalogue %s: %s\n", name, path.Join(e.Path(), report.MarkdownFile), catalogues.Name(r.Catalogue), r.Shortly())
			continue
		}
		fmt.Fprintf(&b, "| [%s](%s) | %s | %s |", name, path.Join(e.Path(), report.MarkdownFile), catalogues.Name(r.Catalogue), r.Shortly())
		for _, behavior := range behaviors {
			fmt.Fprintf(&b, " %s |", behavior.Result)
		}
		b.WriteString("\n")
	}
	if others.Len() > 0 {
		b.WriteString("\nThese reports test other requirements:\n\n" + others.String())
	}
	return b.String()
}
