package journal

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

// This file turns the recorded steps (journal) of a failed check into the parts of a Failure that say how to reproduce it.

// Limits on how much is stored with a failure.
const (
	maxCommands      = 30
	maxFullResponses = 8 // how many of the last responses are stored in full; earlier ones are abridged
	maxRequestSize   = 1 << 20
)

// Describe fills in the commands and the offending request of f and, unless the check sends traffic, its transcript.
func (j *Journal) Describe(f *result.Failure, traffic bool) {
	f.Reproduce = j.Commands(maxCommands)
	j.mu.Lock()
	defer j.mu.Unlock()
	if !strings.Contains(f.Message, j.mismatch.message) {
		j.mismatch = mismatch{} // the last response that failed a matcher did not cause this failure: a retry passed
	}
	f.Offending = j.offendingCommands(f.Message, traffic)
	if !traffic {
		f.Transcript = j.transcript()
	}
}

// Decode fetches the request's body, and converts what a typed client sent and received to JSON.
func (e *Entry) Decode() {
	if e.GetBody != nil {
		if body, err := e.GetBody(); err == nil {
			e.Body, _ = io.ReadAll(body) // reading from memory cannot fail
		}
		e.GetBody = nil
	}
	if !strings.HasPrefix(e.Accept, runtime.ContentTypeProtobuf+",") && e.Accept != "application/json, */*" {
		return
	}
	e.Accept, e.response = "", apiclient.ProtobufToJSON(e.response)
	if e.header != nil {
		e.header = http.Header{"Warning": e.header.Values("Warning")}
	}
	if e.ContentType == runtime.ContentTypeProtobuf {
		e.ContentType, e.Body = runtime.ContentTypeJSON, apiclient.ProtobufToJSON(e.Body)
	}
	if e.Method == http.MethodDelete && bytes.Count(e.Body, []byte(":")) <= 2 { // drop DeleteOptions that hold only kind and apiVersion
		e.ContentType, e.Body = "", nil
	}
}

// nameSuffixPattern matches the numeric suffix in the names of objects that a loop creates.
var nameSuffixPattern = regexp.MustCompile(`-[0-9]+\b`)

// Commands returns up to the given number of kubectl commands, oldest first: the writes, and the reads after the last write. Loops
// are collapsed. If there are still too many, the middle is left out, because the setup matters as much as the end.
func (j *Journal) Commands(limit int) []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	lastWrite := -1
	for i, e := range j.entries {
		e.Decode()
		if e.Method != "" && e.Method != http.MethodGet {
			lastWrite = i
		}
	}
	var out []string
	previous, repeats := "", 0
	for i, e := range j.entries {
		if e.Method == "" && e.Question.Name == "" || e.Method == http.MethodGet && i < lastWrite {
			continue
		}
		command := e.CommandWithServer()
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
		case j.trimmed:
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

// clusterIPPattern finds the cluster IP in the JSON of a Service, and addressPattern the addresses in a message.
var (
	clusterIPPattern = regexp.MustCompile(`"clusterIP":"([0-9a-f.:]+)"`)
	addressPattern   = regexp.MustCompile(`[0-9a-f]+[.:][0-9a-f.:]*[0-9a-f:]`)
)

// offendingCommands returns the request that caused the failure, as a command. If it is a read, the preceding write comes
// first. For a traffic check it returns the last write, because the failure message already shows the probes.
func (j *Journal) offendingCommands(message string, traffic bool) []string {
	requests, at := j.requests(message, traffic)
	if at < 0 {
		at = len(requests) - 1
	}
	var commands []string
	for i, e := range slices.Backward(requests[:at+1]) {
		if e.Method != http.MethodGet {
			return append([]string{e.CommandWithServer()}, commands...)
		}
		if i == at && !traffic {
			commands = []string{e.CommandWithServer()}
		}
	}
	return commands
}

// requests returns the check's API requests, and the index of the one whose response was wrong, or -1 if that is unknown.
func (j *Journal) requests(message string, traffic bool) (requests []*Entry, at int) {
	requests = slices.DeleteFunc(slices.Clone(j.entries), func(e *Entry) bool { return e.Method == "" || e.createsNamespace() })
	at = slices.Index(requests, j.mismatch.entry)
	if at < 0 && !traffic {
		at = indexOfBlamedRequest(requests, message)
	}
	return requests, at
}

// indexOfBlamedRequest returns the index of the last request whose response the failure message quotes. If there is none, it
// looks for the last write that was allocated the cluster IP that the message reports as observed. It returns -1 if both fail.
func indexOfBlamedRequest(requests []*Entry, message string) int {
	for i, e := range slices.Backward(requests) {
		if strings.Contains(message, fmt.Sprintf("%s %s: %d", e.Method, e.Target, e.Code)) {
			return i
		}
	}
	_, observed, _ := strings.Cut(message, "\nobserved ")
	named := addressPattern.FindAllString(observed, 2)
	for i, e := range slices.Backward(requests) {
		if ip := clusterIPPattern.FindSubmatch(e.response); ip != nil && len(named) == 1 && string(ip[1]) == named[0] && e.writes() && e.Method != http.MethodDelete {
			return i
		}
	}
	return -1
}

// transcript converts the journal to the steps of a reproduction script. entry.decode must have been called on every entry.
func (j *Journal) transcript() *transcript.Transcript {
	if j.obstacle != "" {
		return transcript.Impossible(j.obstacle)
	}
	t, size := &transcript.Transcript{}, 0
	for i, e := range j.entries {
		if e.createsNamespace() && e.Code == http.StatusCreated {
			continue
		}
		size += len(e.Body)
		if size > maxRequestSize {
			return transcript.Impossible("the requests are too large")
		}
		if reason := e.whyUnscriptable(); reason != "" {
			return transcript.Impossible(reason)
		}
		step := e.toTranscriptStep(i >= len(j.entries)-maxFullResponses || e == j.mismatch.entry)
		if e == j.mismatch.entry {
			step.Expected = j.mismatch.conditions
		}
		t.Steps = append(t.Steps, step)
	}
	return t
}

// whyUnscriptable returns the reason why a reproduction script cannot repeat the request, or "" if it can.
func (e *Entry) whyUnscriptable() string {
	switch {
	case e.Server != "":
		return "the check needs a second API server"
	case e.Watches():
		return "the check observes a watch"
	case e.Code == 0:
		return "a request of the check was cut off"
	case !utf8.Valid(e.Body) || bytes.IndexByte(e.Body, 0) >= 0 || e.Accept == runtime.ContentTypeProtobuf:
		return "the check sends or reads binary data"
	}
	return ""
}

func (e *Entry) toTranscriptStep(whole bool) transcript.Step {
	request := &transcript.Request{Method: e.Method, Target: e.Target, ContentType: e.ContentType, Body: string(e.Body)}
	if e.Accept != runtime.ContentTypeJSON {
		request.Accept = e.Accept
	}
	return transcript.Step{
		Request: request, Response: transcript.Keep(request, e.Code, e.header, e.response, whole),
		Concurrent: e.concurrent, Seconds: int(math.Ceil(e.within.Seconds())),
	}
}
