package anonymize

import (
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/service-conformance/conformance/fixtures"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/util/redact"
)

// plainNamePattern matches a name that a check could give to a port or a pod, such as "web" or "app-1".
var plainNamePattern = regexp.MustCompile(`^[a-z]+(-?\d+)?$`)

// keepOwnWords exempts a private value from replacement in free text if the suite uses the same word, as with a node pool named "web".
// Replacing it would corrupt requests and scripts. The fields that hold the value itself already have a placeholder.
func (b *Bundle) keepOwnWords(r *report.Report, flags *pflag.FlagSet) {
	requests, decided := textOfChecks(r)
	b.values.Keep(publicText(r, flags), func(string) bool { return true })
	b.values.Keep(requests, func(value string) bool { return !b.inRequests[value] || plainNamePattern.MatchString(value) })
	var nodes redact.Table // the name of a cluster is often a part of the names of its nodes
	for value := range b.inRequests {
		nodes.Add(value, " ")
	}
	b.values.Keep(nodes.Replace(decided), func(value string) bool { return !b.inRequests[value] && redact.IsWord(value) })
}

// nodeFieldPattern matches the places where a request has the name of a node: its fields, and the names of test pods.
var nodeFieldPattern = regexp.MustCompile(`nodeName\W+[\w.-]+|forNodes\W+(?:name\W+[\w.-]+\W+)+|backend-[\w.-]+|[\w.-]+-client-\d+`)

// textOfChecks returns two texts. The first has what reproducer scripts repeat and known deviations match, without the cluster's share.
// The second has all text of the checks that were not inconclusive. It can quote a response, so it vouches only for ordinary words.
func textOfChecks(r *report.Report) (requests, decided string) {
	var sent, all strings.Builder
	into := func(w *strings.Builder) func(string) string {
		return func(text string) string {
			fmt.Fprintln(w, text)
			return text
		}
	}
	for i := range r.Checks {
		c := r.Checks[i].Result
		for _, t := range transcripts(&c) {
			for _, s := range t.Steps {
				redact.Record([]any{s.Request, s.Expected}, into(&sent))
				if s.Pod != nil {
					redact.Record([]any{s.Pod.Name, s.Pod.Labels, s.Pod.Ports}, into(&sent))
				}
			}
		}
		for k := range c.Outcomes {
			o := &c.Outcomes[k]
			redact.Record([]any{o.Facts(false), o.Facts(true), o.Settings}, into(&sent))
		}
		if c.Verdict != result.Unknown && len(r.Checks[i].BlockedBy) == 0 {
			c.Attempts = nil
			c.Evidence = slices.DeleteFunc(slices.Clone(c.Evidence), func(e result.Evidence) bool { return e.Name == result.EarlierAttempt })
			redact.Record(c, into(&all))
		}
	}
	requests = nodeFieldPattern.ReplaceAllString(sent.String(), " ")
	if a := r.Candidate.Admission; a != nil {
		requests = valueHider("labels", a.Labels)(requests)
	}
	return requests, all.String()
}

func transcripts(c *result.Result) (all []*transcript.Transcript) {
	if c.Failure != nil {
		all = append(all, c.Failure.Transcript)
	}
	for i := range c.Outcomes {
		all = append(all, c.Outcomes[i].Transcript)
	}
	return slices.DeleteFunc(all, func(t *transcript.Transcript) bool { return t == nil })
}

// publicText returns what a bundle says whatever cluster it is from: the catalogue, the names of checks and flags, and what the submitter
// publishes on purpose.
func publicText(r *report.Report, flags *pflag.FlagSet) string {
	var text strings.Builder
	for _, pattern := range []string{"spec/*", "words/*", "expectations/*"} {
		names, _ := fs.Glob(fixtures.Files, pattern) // the pattern is valid
		for _, name := range names {
			text.Write(fixtures.Read(name))
		}
	}
	flags.VisitAll(func(flag *pflag.Flag) { fmt.Fprintln(&text, flag.Name) })
	for i := range r.Checks {
		fmt.Fprintln(&text, r.Checks[i].Check, r.Checks[i].Title, r.Checks[i].Location)
	}
	c := &r.Candidate
	fmt.Fprintln(&text, r.Submitter, r.SuiteVersion, c.Implementation, c.Version, c.DataPlane, c.Components, c.Declarations, c.LoadBalancer)
	return text.String()
}
