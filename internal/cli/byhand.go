package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/buildversion"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/tier/reference"
)

// maxShownRequests limits the requests printed for a check, because filling a Service CIDR takes thousands of similar ones.
const maxShownRequests = 40

var testNamespacePattern = regexp.MustCompile(`conformance-[a-z0-9]+-[0-9]+-[0-9]+`)

// printManualSteps runs the checks of requirement id against the reference implementation. It prints their requests and
// expected results, so that a user can repeat them by hand.
func printManualSteps(ctx context.Context, out io.Writer, id spec.ID, language string) error {
	c, err := reference.New(reference.Options{Seed: 1})
	if err != nil {
		return harnessError("%w", err)
	}
	fmt.Fprintln(out, "\n"+words.In(language, "explain-taken"))
	seen := map[string]bool{}
	err = runner.Run(ctx, runner.Options{
		Selection: runner.Selection{Focus: []string{string(id)}}, Candidate: c, Parallel: 1, Seed: 1, Version: buildversion.String(), Requests: maxShownRequests,
		Sink: func(e result.Event) {
			r := e.Result
			if r == nil || seen[r.Check] || !slices.Contains(r.Requirements, id) { // print a check once, not for each Service CIDR
				return
			}
			seen[r.Check] = true
			writeManualSteps(out, r, language)
		},
	})
	return errors.Join(err, c.Close(context.WithoutCancel(ctx)))
}

func writeManualSteps(out io.Writer, r *result.Result, language string) {
	say := func(key string, args ...any) string { return words.Say(key, args...).In(language) }
	title := checkid.Title(r.Check)
	does := say("explain-by-hand", strconv.Quote(title))
	if r.ServiceCIDR != "" {
		does = say("explain-by-hand-on", strconv.Quote(title), r.ServiceCIDR)
	}
	fmt.Fprintf(out, "\n%s\n", does)
	if r.Verdict == result.NotApplicable || r.Verdict == result.NotJudged {
		fmt.Fprintf(out, "  %s\n", say("explain-cannot-show", r.Reason))
		return
	}
	names := map[string]string{}
	for _, request := range r.Requests {
		if strings.HasPrefix(request, "kubectl create namespace ") { // the command is printed below instead, with a shorter namespace name
			continue
		}
		fmt.Fprintf(out, "  %s\n", testNamespacePattern.ReplaceAllStringFunc(request, func(name string) string {
			if names[name] == "" {
				names[name] = fmt.Sprintf("try-%d", len(names)+1)
				fmt.Fprintf(out, "  kubectl create namespace %s\n", names[name])
			}
			return names[name]
		}))
	}
	fmt.Fprintf(out, "  %s\n", say("explain-look-for", title))
	for _, e := range r.Evidence {
		fmt.Fprintf(out, "    %s: %s\n", e.Name, e.Value)
	}
	for _, c := range r.Convergence {
		fmt.Fprintf(out, "    %s\n", say("explain-after", c.What))
	}
}
