package transport

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/util/insist"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// OtherWriters is a transport that lets a check act as if it were the only writer of its Services. It hides metadata that others add (see
// ForeignMetadata), preserves that metadata in updates, retries writes that conflict only with it, and waits for foreign finalizers.
type OtherWriters struct {
	Next http.RoundTripper
	*ForeignMetadata
}

// ServicePath matches the path of a Service list, a Service or its status. It captures the API root, and the Service's path below that root.
var ServicePath = regexp.MustCompile(`^(.*/api/v1)(?:/services|/namespaces/[^/]+/services|(/namespaces/[^/]+/services/[^/]+)(?:/status)?)$`)

var resourceVersionPattern = regexp.MustCompile(`"resourceVersion": ?"([^"]+)"`)

const (
	maxConflictRetries = 8
	// maxReleaseDelay is how long a busy API server may take to release the addresses and ports of a deleted Service.
	maxReleaseDelay = 15 * time.Second
	// maxWriterDelay is how long another writer may take to handle a new Service.
	maxWriterDelay = time.Second
	// maxFinalizerDelay is how long another controller's finalizer may delay a deletion.
	maxFinalizerDelay = time.Minute
)

// RoundTrip implements http.RoundTripper.
func (w OtherWriters) RoundTrip(request *http.Request) (*http.Response, error) {
	path := ServicePath.FindStringSubmatch(request.URL.Path)
	// Once another controller's finalizer has blocked a deletion, the cleanup must see the Services as they are, with nothing hidden.
	if path == nil || w.StuckDeletionMessage.Load() != nil && request.Context().Value(CleaningUp{}) != nil {
		return w.Next.RoundTrip(request)
	}
	x := serviceExchange{OtherWriters: w, request: request.Clone(request.Context()), apiRoot: path[1], serviceURLPath: path[2]}
	if accept := request.Header.Get("Accept"); strings.Contains(accept, "protobuf") && strings.Contains(accept, runtime.ContentTypeJSON) {
		x.request.Header.Set("Accept", runtime.ContentTypeJSON)
	}
	var body []byte
	if request.Body != nil {
		var err error
		if body, err = readAndClose(request.Body); err != nil {
			return nil, err
		}
		w.noteSentBody(body)
	}
	if query := request.URL.Query().Get("watch"); query == "true" || query == "1" {
		response, err := w.Next.RoundTrip(x.request)
		if err == nil && hasJSONBody(response) {
			response.Body = &lineEditingReader{Closer: response.Body, lines: bufio.NewReader(response.Body), edit: w.hideInEvent}
		}
		return response, err
	}
	response, text, err := x.send(body)
	if err != nil {
		return nil, err
	}
	if response.Header.Get("Content-Type") == runtime.ContentTypeProtobuf {
		text = w.hideInProtobuf(text)
	} else if hasJSONBody(response) && response.StatusCode < http.StatusMultipleChoices {
		dryRun := request.URL.Query().Has("dryRun") || bytes.Contains(body, []byte(`"dryRun"`))
		if hidden, leaving := w.hideInResponse(text, !dryRun); dryRun || request.Method == http.MethodGet || x.awaitDeletion(leaving) {
			text = hidden
		}
	}
	response.Body, response.ContentLength = io.NopCloser(bytes.NewReader(text)), int64(len(text))
	return response, nil
}

func hasJSONBody(r *http.Response) bool {
	return strings.HasPrefix(r.Header.Get("Content-Type"), runtime.ContentTypeJSON)
}

func readAndClose(body io.ReadCloser) ([]byte, error) {
	data, err := io.ReadAll(body)
	return data, errors.Join(err, body.Close())
}

// serviceExchange handles one Service request from a check, including the extra reads and retries that other writers make necessary.
type serviceExchange struct {
	OtherWriters
	request                 *http.Request
	apiRoot, serviceURLPath string
}

func (x *serviceExchange) do(request *http.Request, body []byte) (*http.Response, []byte, error) {
	request = request.Clone(request.Context())
	if len(body) > 0 {
		request.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
		request.Body, request.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	}
	response, err := x.Next.RoundTrip(request)
	if err != nil {
		return nil, nil, err
	}
	text, err := readAndClose(response.Body)
	return response, text, err
}

// read gets the Service at the given path. It returns the Service's state, or nil if unreadable, and the status code.
func (x *serviceExchange) read(service string) (*serviceState, int) {
	request := x.request.Clone(x.request.Context())
	request.Method, request.Body, request.GetBody, request.ContentLength = http.MethodGet, nil, nil, 0
	request.URL.Path, request.URL.RawPath, request.URL.RawQuery = x.apiRoot+service, "", ""
	request.Header.Set("Accept", runtime.ContentTypeJSON)
	response, text, err := x.do(request, nil) //nolint:bodyclose // do closes it
	if err != nil {
		return nil, 0
	}
	return x.splitForeignMetadata(text, true), response.StatusCode
}

func (x *serviceExchange) poll(bound time.Duration, done func() bool) bool {
	ctx, cancel := context.WithTimeout(x.request.Context(), bound)
	defer cancel()
	pauses := wait.Backoff{Duration: 20 * time.Millisecond, Factor: 2, Steps: 5}
	return pauses.DelayFunc().Until(ctx, true, true, func(context.Context) (bool, error) { return done(), nil }) == nil
}

// send sends the request. It retries after a conflict that only another writer caused, a quota rejection, or a delayed release of an address.
func (x *serviceExchange) send(body []byte) (response *http.Response, text []byte, err error) {
	sent, updates := body, x.serviceURLPath != "" && x.request.Method != http.MethodGet
	if updates && (x.hasForeignKeys() || otherWriterActive.Load() || x.setsFinalizers(body)) {
		sent = x.rebaseWrite(body, x.readAfterOtherWriter())
	}
	for conflicts := 0; ; conflicts++ {
		x.poll(maxReleaseDelay, func() bool {
			response, text, err = x.do(x.request, sent) //nolint:bodyclose // do closes it
			if err != nil || response.StatusCode < http.StatusBadRequest {
				return true
			}
			err = quotaRejection(text)
			return err == nil && !x.isReleasePending(sent, text)
		})
		if err != nil || !updates || response.StatusCode != http.StatusConflict {
			return response, text, err
		}
		now, _ := x.read(x.serviceURLPath)
		again := x.rebaseWrite(body, now)
		if bytes.Equal(resourceVersionPattern.Find(again), resourceVersionPattern.Find(sent)) {
			return response, text, nil
		}
		sent = again
		if conflicts == maxConflictRetries {
			return nil, nil, fmt.Errorf("another writer keeps changing the Service: %s", x.DescribeOtherWriters())
		}
		x.retriedWriteCount.Add(1)
	}
}

// otherWriterActive is set when another writer adds metadata to an existing Service, and cleared when a wait for such a write times out.
var otherWriterActive atomic.Bool

// readAfterOtherWriter reads the Service. If a controller is adding metadata to new Services, it first waits for that write,
// because kube-apiserver can leak or release an address when two updates overlap. Other checks cover that bug.
func (x *serviceExchange) readAfterOtherWriter() (now *serviceState) {
	if !x.poll(maxWriterDelay, func() bool {
		now, _ = x.read(x.serviceURLPath)
		return now == nil || now.touchedByOtherWriter || !otherWriterActive.Load() || x.request.Method == http.MethodDelete
	}) {
		otherWriterActive.Store(false)
	}
	return now
}

// rebaseWrite returns body with the current resourceVersion, if only other writers have changed the Service since the version
// in body. For a PUT, it also adds back the metadata of those writers.
func (x *serviceExchange) rebaseWrite(body []byte, now *serviceState) []byte {
	if now == nil || !json.Valid(body) {
		return body
	}
	if m := resourceVersionPattern.FindSubmatchIndex(body); m != nil && string(body[m[2]:m[3]]) == now.Metadata.ResourceVersion {
		body = slices.Concat(body[:m[2]], []byte(now.version), body[m[3]:])
	}
	if x.request.Method == http.MethodPut {
		body = editMember(body, "metadata", now.restoreForeignMetadata)
	}
	if x.setsFinalizers(body) {
		body = keepForeignFinalizers(types.PatchType(x.request.Header.Get("Content-Type")), body, now, x.ownsFinalizer)
	}
	return body
}

func (x *serviceExchange) setsFinalizers(body []byte) bool {
	return x.request.Method == http.MethodPut || x.request.Method == http.MethodPatch && bytes.Contains(body, []byte(`finalizers"`))
}

// keepForeignFinalizers edits an update or patch that replaces metadata.finalizers, so that it removes only the finalizers that checks added.
func keepForeignFinalizers(kind types.PatchType, body []byte, now *serviceState, isOwn func(string) bool) []byte {
	others, own := partition(slices.Concat(now.Metadata.Finalizers, now.foreign.Finalizers), isOwn)
	switch {
	case len(others) == 0 || kind == types.ApplyPatchType: // server-side apply removes only the finalizers that its field manager owns
		return body
	case kind == types.StrategicMergePatchType: // this patch type merges the list, so name the finalizers to delete
		return bytes.Replace(body, []byte(`"finalizers":null`), append([]byte(`"$deleteFromPrimitiveList/finalizers":`), MustJSON(append([]string{}, own...))...), 1)
	case kind == types.JSONPatchType:
		return bytes.Replace(body, []byte(`"remove","path":"/metadata/finalizers"`), append([]byte(`"add","path":"/metadata/finalizers","value":`), MustJSON(others)...), 1)
	}
	return editMember(body, "metadata", func(metadata []byte) []byte {
		// Add a resourceVersion to a merge patch, because a controller may change the finalizers meanwhile. A PUT may omit the field on purpose.
		if kind == types.MergePatchType && !resourceVersionPattern.Match(metadata) {
			metadata = editMember(metadata, "resourceVersion", func([]byte) []byte { return MustJSON(now.version) })
		}
		return editMember(metadata, "finalizers", func(list []byte) []byte {
			var sent []string
			_ = json.Unmarshal(list, &sent) // a missing list counts as empty
			return MustJSON(append(sent, slices.DeleteFunc(others, func(name string) bool { return slices.Contains(sent, name) })...))
		})
	})
}

// CleaningUp is the context key that marks a check's cleanup, which waits only briefly for foreign finalizers. The run's final cleanup waits longer.
type CleaningUp struct{}

// awaitDeletion waits until other controllers have removed their finalizers and the Services are gone. It reports false on a timeout.
func (x *serviceExchange) awaitDeletion(leaving []*serviceState) bool {
	bound := maxFinalizerDelay
	if x.request.Context().Value(CleaningUp{}) != nil {
		bound = maxReleaseDelay
	}
	for _, s := range leaving {
		// Skip a Service that is not being deleted. After a DELETE, skip none, because the response of DeleteCollection omits deletionTimestamp.
		if !s.heldByForeignFinalizers && x.request.Method != http.MethodDelete {
			continue
		}
		var now *serviceState
		if !x.poll(bound, func() bool {
			var code int
			now, code = x.read("/namespaces/" + s.Metadata.Namespace + "/services/" + s.Metadata.Name)
			return code == http.StatusNotFound || now != nil && (now.Metadata.UID != s.Metadata.UID || !now.heldByForeignFinalizers)
		}) {
			x.StuckDeletionMessage.Store(new(fmt.Sprintf("the finalizers %v did not let Service %s go within %s", s.foreign.Finalizers, s.Metadata.Name, bound)))
			return false
		}
		x.noteReleased(s)
	}
	return true
}

// quotaRejection returns an error if the response is a rejection by one of the cluster's existing ResourceQuotas. The rejection may be
// temporary: a new quota has no status yet, and usage lags behind deletions. Only the message identifies such a 403, which lists no causes.
func quotaRejection(response []byte) error {
	var err apierrors.StatusError
	_ = json.Unmarshal(response, &err.ErrStatus) // a body that is not a Status is not a rejection
	forbiddenWith := func(text string) bool { return apierrors.IsForbidden(&err) && strings.Contains(err.Error(), text) }
	switch {
	case forbiddenWith("quota: " + testobjects.QuotaName + ","):
	case forbiddenWith("exceeded quota: "):
		return candidate.UnavailableHere("a larger ResourceQuota", "%v", &err)
	case forbiddenWith("status unknown for quota: "), insist.QuotaConflict(&err):
		return &err
	}
	return nil
}
