package check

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
	"github.com/service-conformance/conformance/framework/spec"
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

// describeFailure fills in the commands, the offending request and the transcript of f. f.Message must already be set.
func (cp *ControlPlane) describeFailure(f *result.Failure, d *Declaration, serviceCIDR string) {
	defer func() { // the failure must be reported even if it cannot be described
		if cause := recover(); cause != nil {
			f.Transcript = &transcript.Transcript{Obstacle: fmt.Sprintf("an internal error occurred while recording the requests: %v", cause)}
		}
	}()
	j := cp.journal
	f.Reproduce = j.commands(maxCommands)
	j.mu.Lock()
	defer j.mu.Unlock()
	if !strings.Contains(f.Message, j.mismatch.message) {
		j.mismatch = mismatch{} // the last response that failed a matcher did not cause this failure: a retry passed
	}
	f.Offending = j.offendingCommands(f.Message, d.Traffic)
	if !d.Traffic {
		f.Transcript = cp.withCluster(j.transcript(), d, serviceCIDR)
	}
}

// withCluster adds to t what a script needs to know about the cluster.
func (cp *ControlPlane) withCluster(t *transcript.Transcript, d *Declaration, serviceCIDR string) *transcript.Transcript {
	if t.Obstacle != "" {
		return t
	}
	t.Namespaces, t.Disruptive = cp.spaces, d.Disruptive != ""
	t.Versions = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(d.Versions))), func(v string) bool { return v == "" })
	for _, cidr := range cp.lease.ServiceCIDRs() {
		t.ServiceCIDRs = append(t.ServiceCIDRs, cidr.String())
	}
	if first, last := cp.lease.NodePorts(); first > 0 {
		t.NodePorts = spec.PortRange{First: first, Last: last}.String()
	}
	switch {
	case d.Traffic: // the steps show which IP families it needs
	case d.Exclusive:
		t.Needs = transcript.EmptyRanges
	case serviceCIDR != "":
		t.Needs = transcript.SameRanges
	case slices.Contains(d.Needs, spec.DualStack) || slices.Contains(d.Needs, spec.SingleStack):
		t.Needs = transcript.SameFamilies
	}
	return t
}

// decode fetches the request's body, and converts what a typed client sent and received to JSON.
func (e *entry) decode() {
	if e.getBody != nil {
		if body, err := e.getBody(); err == nil {
			e.body, _ = io.ReadAll(body) // reading from memory cannot fail
		}
		e.getBody = nil
	}
	if !strings.HasPrefix(e.accept, runtime.ContentTypeProtobuf+",") && e.accept != "application/json, */*" {
		return
	}
	e.accept, e.response = "", apiclient.ProtobufToJSON(e.response)
	if e.header != nil {
		e.header = http.Header{"Warning": e.header.Values("Warning")}
	}
	if e.contentType == runtime.ContentTypeProtobuf {
		e.contentType, e.body = runtime.ContentTypeJSON, apiclient.ProtobufToJSON(e.body)
	}
	if e.method == http.MethodDelete && bytes.Count(e.body, []byte(":")) <= 2 { // drop DeleteOptions that hold only kind and apiVersion
		e.contentType, e.body = "", nil
	}
}

// nameSuffixPattern matches the numeric suffix in the names of objects that a loop creates.
var nameSuffixPattern = regexp.MustCompile(`-[0-9]+\b`)

// commands returns up to the given number of kubectl commands, oldest first: the writes, and the reads after the last write. Loops
// are collapsed. If there are still too many, the middle is left out, because the setup matters as much as the end.
func (j *journal) commands(limit int) []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	lastWrite := -1
	for i, e := range j.entries {
		e.decode()
		if e.method != "" && e.method != http.MethodGet {
			lastWrite = i
		}
	}
	var out []string
	previous, repeats := "", 0
	for i, e := range j.entries {
		if e.method == "" && e.question.Name == "" || e.method == http.MethodGet && i < lastWrite {
			continue
		}
		command := e.commandWithServer()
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
func (j *journal) offendingCommands(message string, traffic bool) []string {
	requests, at := j.requests(message, traffic)
	if at < 0 {
		at = len(requests) - 1
	}
	var commands []string
	for i, e := range slices.Backward(requests[:at+1]) {
		if e.method != http.MethodGet {
			return append([]string{e.commandWithServer()}, commands...)
		}
		if i == at && !traffic {
			commands = []string{e.commandWithServer()}
		}
	}
	return commands
}

// requests returns the check's API requests, and the index of the one whose response was wrong, or -1 if that is unknown.
func (j *journal) requests(message string, traffic bool) (requests []*entry, at int) {
	requests = slices.DeleteFunc(slices.Clone(j.entries), func(e *entry) bool { return e.method == "" || e.createsNamespace() })
	at = slices.Index(requests, j.mismatch.entry)
	if at < 0 && !traffic {
		at = indexOfBlamedRequest(requests, message)
	}
	return requests, at
}

// indexOfBlamedRequest returns the index of the last request whose response the failure message quotes. If there is none, it
// looks for the last write that was allocated the cluster IP that the message reports as observed. It returns -1 if both fail.
func indexOfBlamedRequest(requests []*entry, message string) int {
	for i, e := range slices.Backward(requests) {
		if strings.Contains(message, fmt.Sprintf("%s %s: %d", e.method, e.target, e.code)) {
			return i
		}
	}
	_, observed, _ := strings.Cut(message, "\nobserved ")
	named := addressPattern.FindAllString(observed, 2)
	for i, e := range slices.Backward(requests) {
		if ip := clusterIPPattern.FindSubmatch(e.response); ip != nil && len(named) == 1 && string(ip[1]) == named[0] && e.writes() && e.method != http.MethodDelete {
			return i
		}
	}
	return -1
}

// transcript converts the journal to the steps of a reproduction script. entry.decode must have been called on every entry.
func (j *journal) transcript() *transcript.Transcript {
	if j.obstacle != "" {
		return transcript.Impossible(j.obstacle)
	}
	t, size := &transcript.Transcript{}, 0
	for i, e := range j.entries {
		if e.createsNamespace() && e.code == http.StatusCreated {
			continue
		}
		size += len(e.body)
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
func (e *entry) whyUnscriptable() string {
	switch {
	case e.server != "":
		return "the check needs a second API server"
	case e.watches():
		return "the check observes a watch"
	case e.code == 0:
		return "a request of the check was cut off"
	case !utf8.Valid(e.body) || bytes.IndexByte(e.body, 0) >= 0 || e.accept == runtime.ContentTypeProtobuf:
		return "the check sends or reads binary data"
	}
	return ""
}

func (e *entry) toTranscriptStep(whole bool) transcript.Step {
	request := &transcript.Request{Method: e.method, Target: e.target, ContentType: e.contentType, Body: string(e.body)}
	if e.accept != runtime.ContentTypeJSON {
		request.Accept = e.accept
	}
	return transcript.Step{
		Request: request, Response: transcript.Keep(request, e.code, e.header, e.response, whole),
		Concurrent: e.concurrent, Seconds: int(math.Ceil(e.within.Seconds())),
	}
}
