package recap

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/result/history"
)

// This file turns the requests of a history into kubectl commands, and finds the one that caused a failure.

// nameSuffixPattern matches the numeric suffix in the names of objects that a loop creates.
var nameSuffixPattern = regexp.MustCompile(`-[0-9]+\b`)

// Commands returns up to the given number of kubectl commands, oldest first: the writes, and the reads after the last write. Loops
// are collapsed. If there are still too many, the middle is left out, because the setup matters as much as the end.
func Commands(h history.History, limit int) []string {
	var out []string
	previous, repeats := "", 0
	for _, command := range writesAndLastReads(h) {
		shape := nameSuffixPattern.ReplaceAllString(command, "")
		if shape != previous {
			previous, repeats = shape, 0
		}
		repeats++
		switch {
		case repeats <= 2:
			out = append(out, command)
		case repeats == 3:
			out = append(out, "# and 1 more like it")
		case h.Forgotten > 0:
			out[len(out)-1] = "# and more like it"
		default:
			out[len(out)-1] = fmt.Sprintf("# and %d more like it", repeats-2)
		}
	}
	if len(out) > limit {
		out = slices.Replace(out, limit/2, len(out)-(limit-limit/2-1), "# more requests are left out")
	}
	return out
}

func writesAndLastReads(h history.History) (commands []string) {
	written := false
	for _, e := range slices.Backward(h.Steps()) {
		switch what := e.What.(type) {
		case history.Query:
			commands = append(commands, what.Command())
		case *history.Request:
			if writes := what.Method != http.MethodGet; writes || !written {
				commands, written = append(commands, what.Command()), writes
			}
		}
	}
	slices.Reverse(commands)
	return commands
}

// clusterIPPattern finds the cluster IP in the JSON of a Service, and addressPattern the addresses in a message.
var (
	clusterIPPattern = regexp.MustCompile(`"clusterIP":"([0-9a-f.:]+)"`)
	addressPattern   = regexp.MustCompile(`[0-9a-f]+[.:][0-9a-f.:]*[0-9a-f:]`)
)

// Offending returns the request that caused a failure, as a command. If it is a read, the preceding write comes first. For a
// traffic check it returns the last write, because the failure message already shows the probes.
func Offending(h history.History, message string) (commands []string) {
	requests := h.UpTo(wrongRequest(h, message)).Requests()
	for i, r := range slices.Backward(requests) {
		if r.Method != http.MethodGet {
			return append([]string{r.Command()}, commands...)
		}
		if i == len(requests)-1 && !h.Traffic {
			commands = []string{r.Command()}
		}
	}
	return commands
}

// wrongRequest returns the request whose response a failure message is about, or nil if that is unknown. It is the one that a matcher
// rejected, or else the last one that the message quotes, or else the last write that was allocated the observed cluster IP.
func wrongRequest(h history.History, message string) *history.Request {
	requests := h.Requests()
	if r := h.MismatchIn(message).Request; slices.Contains(requests, r) {
		return r
	}
	if h.Traffic {
		return nil
	}
	if r := lastOf(requests, func(r *history.Request) bool { return strings.Contains(message, fmt.Sprintf("%s: %d", r, r.Code)) }); r != nil {
		return r
	}
	_, observed, _ := strings.Cut(message, "\nobserved ")
	named := addressPattern.FindAllString(observed, 2)
	return lastOf(requests, func(r *history.Request) bool {
		ip := clusterIPPattern.FindSubmatch(r.Response)
		return ip != nil && len(named) == 1 && string(ip[1]) == named[0] && r.Writes() && r.Method != http.MethodDelete
	})
}

func lastOf(requests []*history.Request, is func(*history.Request) bool) *history.Request {
	for _, r := range slices.Backward(requests) {
		if is(r) {
			return r
		}
	}
	return nil
}
