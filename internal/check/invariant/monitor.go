// Package invariant compares the API server's responses in every check with what a correct server would return (package writes).
package invariant

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"mime"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/check/transport"
	"github.com/service-conformance/conformance/internal/check/workspace"
	"github.com/service-conformance/conformance/internal/model/writes"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/history"
)

// Monitor runs in all checks. It verifies the responses to writes and GETs of single Services.
type Monitor struct {
	workspace      *workspace.Workspace
	log            *history.Log
	declared       *harness.Declaration
	cluster        writes.Cluster
	bands          bandInvariant
	apiServerClock serverClock

	mu         sync.Mutex
	services   map[types.NamespacedName]*trackedService
	violations []Violation
	duplicateTracker
}

type trackedService struct {
	stored   *corev1.Service // the Service as currently stored; nil if unknown
	lastSeen *corev1.Service // the last version seen, which may be outdated
	// requirementIfChanged is violated if a read returns something other than stored. It depends on the last request: after a dry run, it is APIDryRunUpdate.
	requirementIfChanged spec.ID
	// A write that got no response never counts as ended, because the server may still store it.
	begunWriteCount, endedWriteCount int
}

// New returns the monitor of check d, which sends its requests through w and records them in log.
func New(w *workspace.Workspace, log *history.Log, d *harness.Declaration, what *candidate.Description) *Monitor {
	m := &Monitor{workspace: w, log: log, declared: d, services: map[types.NamespacedName]*trackedService{}}
	m.holders = map[writes.Value]valueHolder{}
	for _, cidr := range w.Lease.ServiceCIDRs() {
		m.cluster.Families = append(m.cluster.Families, writes.FamilyOf(cidr.Addr().String()))
	}
	m.cluster.PolicyOfExternalIPs = harness.HasVersion(what, ">=1.29")
	m.bands.workspace, m.bands.exclusive = w, d.Exclusive
	m.bands.rangesChanged.Store(len(what.FurtherServiceCIDRs) > 0)
	m.bands.initPools()
	return m
}

// Model returns the cluster properties, such as IP families, needed to predict what a write stores.
func (m *Monitor) Model() writes.Cluster { return m.cluster }

// NoteRangesChanged says that a ServiceCIDR or IPAddress was stored without a request. The bands of cluster IPs are then not verified.
func (m *Monitor) NoteRangesChanged() { m.bands.rangesChanged.Store(true) }

// Reset forgets all Services, so that a search of any length needs the same memory.
func (m *Monitor) Reset() {
	m.mu.Lock()
	clear(m.services)
	clear(m.holders)
	m.mu.Unlock()
	m.bands.mu.Lock()
	m.bands.maxPendingAllocations.Store(0)
	for _, p := range m.bands.pools { // otherwise every value would soon count as possibly taken, and the upper band would no longer be verified
		clear(p.takenValues)
	}
	m.bands.mu.Unlock()
}

// serviceRequestPathPattern matches the path of a Service request, and captures the namespace, name and subresource.
var serviceRequestPathPattern = regexp.MustCompile(`/api/v1/namespaces/([^/]+)/services/?([^/]*)(/status)?$`)

// Observe is called before a request is sent. The caller passes the response to the returned function, or code 0 for no response.
func (m *Monitor) Observe(q *http.Request, e *history.Request, next http.RoundTripper) func(code int, body []byte) {
	write, query := q.Method != http.MethodGet, q.URL.Query()
	target := serviceRequestPathPattern.FindStringSubmatch(q.URL.Path)
	if write && strings.Contains(q.URL.Path, "/networking.k8s.io/") {
		m.bands.rangesChanged.Store(true)
	}
	if target == nil || q.Method != http.MethodPost && target[2] == "" || !write && len(query) > 0 || q.Context().Value(transport.CleaningUp{}) != nil {
		m.noteUntrackedRequest(q)
		return func(int, []byte) {}
	}
	x := &serviceRequest{Monitor: m, entry: e, query: query, name: types.NamespacedName{Namespace: target[1], Name: target[2]},
		isStatusSubresource: target[3] != ""}
	if q.GetBody != nil {
		if body, err := q.GetBody(); err == nil {
			x.body, _ = io.ReadAll(body) // reading from memory cannot fail
		}
	}
	x.method = q.Method
	x.contentType, _, _ = mime.ParseMediaType(q.Header.Get("Content-Type"))
	if x.contentType == runtime.ContentTypeProtobuf {
		x.contentType, x.body = runtime.ContentTypeJSON, apiclient.ProtobufToJSON(x.body)
	}
	x.avoidRepairRace(q, next)
	x.beforeSend()
	return func(code int, body []byte) { x.afterResponse(q.Context(), code, body) }
}

// serviceRequest is an API request for one Service, whose response is compared with what a correct API server would return.
type serviceRequest struct {
	*Monitor
	entry               *history.Request
	method, contentType string
	body                []byte
	query               url.Values
	name                types.NamespacedName
	isStatusSubresource bool

	service              *trackedService
	serviceBeforeRequest trackedService
}

func (x *serviceRequest) request() writes.Request {
	return writes.Request{Method: x.method, ContentType: x.contentType, Body: x.body, FieldManager: x.query.Get("fieldManager")}
}

func (x *serviceRequest) mayAllocate() bool {
	return x.method != http.MethodGet && x.method != http.MethodDelete
}

func (x *serviceRequest) beforeSend() {
	if x.mayAllocate() {
		x.bands.adjustPendingAllocations(x.body, 1)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.service = x.services[x.name]
	if x.service == nil {
		x.service = &trackedService{}
	}
	if x.name.Name != "" {
		x.services[x.name] = x.service
	}
	x.serviceBeforeRequest = *x.service
	if x.method != http.MethodGet {
		x.service.begunWriteCount++
	}
}

// track records a response, and returns the Service as it was before the request. It returns nil if that is unknown, as after overlapping writes.
func (x *serviceRequest) track(code int, now *corev1.Service) (old *corev1.Service) {
	x.mu.Lock()
	defer x.mu.Unlock()
	t, own := x.service, 0
	if x.method != http.MethodGet {
		own = 1
		if code != 0 && code <= http.StatusInternalServerError {
			t.endedWriteCount++
		}
	}
	if x.serviceBeforeRequest.begunWriteCount != x.serviceBeforeRequest.endedWriteCount || t.begunWriteCount != x.serviceBeforeRequest.begunWriteCount+own || t.begunWriteCount != t.endedWriteCount {
		t.stored = nil
		return nil
	}
	switch {
	case code == http.StatusInternalServerError: // this may be a storage timeout, so the write may have been stored
		t.stored = nil
	case code == http.StatusNotFound:
		t.stored = nil
	case x.query.Has("dryRun"):
		t.requirementIfChanged = spec.APIDryRunUpdate
	case code >= http.StatusBadRequest:
		t.requirementIfChanged = spec.APIPatchValidation
	case x.method == http.MethodDelete && now == nil:
		delete(x.services, x.name)
	default:
		t.stored, t.lastSeen, t.requirementIfChanged = now, now, spec.APISpecPreserved
		if x.method == http.MethodPost && now != nil {
			x.services[nameOf(now)] = t
		}
	}
	old = x.serviceBeforeRequest.stored
	if old == nil || now == nil || old.UID != now.UID || code == http.StatusCreated {
		return nil
	}
	return old
}

func (x *serviceRequest) afterResponse(ctx context.Context, code int, body []byte) {
	var now *corev1.Service
	if code/100 == 2 && (x.method != http.MethodDelete || bytes.Contains(body, []byte("finalizers"))) {
		now = decodeService(body)
	}
	if x.method == http.MethodDelete && (!exists(now) || now.DeletionTimestamp == nil) { // only a finalizer keeps the Service
		now = nil
	}
	old := x.track(code, now)
	if x.method == http.MethodDelete && code/100 == 2 && now == nil {
		x.noteIgnoredFinalizer()
	}
	if now != nil && x.mayAllocate() && !x.query.Has("dryRun") {
		x.noteAllocations(x.service)
		x.noteWrongProxyInput(old, now, code == http.StatusCreated)
	}
	switch {
	case now == nil, x.method == http.MethodDelete, old == nil && (code != http.StatusCreated || x.isStatusSubresource):
	case x.method == http.MethodGet || x.isStatusSubresource:
		if id := x.serviceBeforeRequest.requirementIfChanged; !writes.Provisioned(&old.Spec) { // a load balancer provider may change the spec
			if x.isStatusSubresource {
				id = spec.APIStatusKeepsSpec
			}
			x.reportDifferences(now, writes.Changed(old, now, "as before", id))
		}
	default:
		w, err := x.request().Resolve(old)
		if err != nil { // the request is malformed; other checks test that the server rejects such requests
			return
		}
		x.reportDifferences(now, x.cluster.Compare(w, now))
		if !x.query.Has("dryRun") {
			for _, v := range x.bands.findViolations(ctx, now, w) {
				x.Add(x.entry, v)
			}
			x.bands.adjustPendingAllocations(x.body, -1)
		}
	}
}

func nameOf(svc *corev1.Service) types.NamespacedName {
	return types.NamespacedName{Namespace: svc.Namespace, Name: svc.Name}
}

func decodeService(body []byte) *corev1.Service {
	if !bytes.HasPrefix(body, []byte("{")) {
		body = apiclient.ProtobufToJSON(body)
	}
	if svc := new(corev1.Service); json.Unmarshal(body, svc) == nil && svc.Kind == "Service" {
		return svc
	}
	return nil
}

func (x *serviceRequest) reportDifferences(svc *corev1.Service, differences []writes.Difference) {
	for _, d := range differences {
		v := violationOf(svc, d)
		x.Add(x.entry, v)
		if v.applies() && !x.query.Has("dryRun") {
			state.NoteWrongWrite(svc.Name, "%s: expected %s, observed %s", v.Subject, v.Expected, v.Observed)
			if v.Kind == bug.Missing && slices.Contains(v.Breaks, spec.APISpecPreserved) {
				state.NoteLostValue()
			}
		}
	}
}

func violationOf(svc *corev1.Service, d writes.Difference) Violation {
	v := Violation{
		Breaks: d.Breaks, Field: d.Field, Kind: bug.WrongValue, Subject: d.Field + " of Service " + svc.Name,
		Expected: strings.TrimSuffix(cmp.Or(d.Want, "unset")+", "+d.Why, ", "), Observed: cmp.Or(d.Got, "unset"),
	}
	if d.Got == "" {
		v.Kind = bug.Missing
	} else if d.Want == "" {
		v.Kind = bug.Unexpected
	}
	return v
}
