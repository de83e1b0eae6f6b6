package check

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/onsi/ginkgo/v2"
	ginkgotypes "github.com/onsi/ginkgo/v2/types"
	"golang.org/x/net/http2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/invariant"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/check/transport"
	"github.com/service-conformance/conformance/internal/model/hazard"
	"github.com/service-conformance/conformance/internal/util/wait"
)

// RequestOption modifies a request.
type RequestOption func(url.Values)

// DryRun asks the server to persist nothing.
func DryRun() RequestOption { return func(q url.Values) { q.Set("dryRun", metav1.DryRunAll) } }

// FieldValidation sets how unknown fields are treated: Ignore, Warn or Strict.
func FieldValidation(v string) RequestOption {
	return func(q url.Values) { q.Set("fieldValidation", v) }
}

// Query sets a query parameter.
func Query(key, value string) RequestOption { return func(q url.Values) { q.Set(key, value) } }

func (cp *ControlPlane) servicePath(svc *corev1.Service) string {
	ns := svc.Namespace
	if ns == "" {
		ns = cp.Namespace()
	}
	return "/api/v1/namespaces/" + ns + "/services"
}

// Path returns the path of a Service of the check's namespace, or of one that InBulk has put elsewhere.
func (cp *ControlPlane) Path(name string) string {
	if ns, moved := cp.bulk.of.Load(name); moved {
		return fmt.Sprintf("/api/v1/namespaces/%s/services/%s", ns, name)
	}
	return "/api/v1/namespaces/" + cp.Namespace() + "/services/" + name
}

// Create creates the Service, in the check's namespace unless it names one.
func (cp *ControlPlane) Create(ctx context.Context, svc *corev1.Service, options ...RequestOption) Response {
	createHelper.mark()
	return cp.Do(ctx, http.MethodPost, cp.servicePath(svc), "application/json", encode(svc), options...)
}

// Update replaces the Service (PUT).
func (cp *ControlPlane) Update(ctx context.Context, svc *corev1.Service, options ...RequestOption) Response {
	ginkgo.GinkgoHelper()
	path := cp.servicePath(svc) + "/" + svc.Name
	a := cp.Do(ctx, http.MethodPut, path, "application/json", encode(svc), options...)
	if svc.ResourceVersion != "" || slices.Contains(cp.declared.Requirements, spec.APIUnconditionalUpdate) {
		return a
	}
	// Whether an update needs no resourceVersion is a requirement of its own.
	if required, _ := BeInvalid("metadata.resourceVersion").Match(a); required {
		if stored := cp.Do(ctx, http.MethodGet, path, "", nil).Service; stored != nil {
			svc = svc.DeepCopy()
			svc.ResourceVersion = stored.ResourceVersion
			a = cp.Do(ctx, http.MethodPut, path, "application/json", encode(svc), options...)
		}
	}
	return a
}

// UpdateStatus replaces the status of the Service (PUT on the status subresource).
func (cp *ControlPlane) UpdateStatus(ctx context.Context, svc *corev1.Service, options ...RequestOption) Response {
	ginkgo.GinkgoHelper()
	return cp.Do(ctx, http.MethodPut, cp.servicePath(svc)+"/"+svc.Name+"/status", "application/json", encode(svc), options...)
}

// Patch patches a Service of the check's namespace. body is sent as it stands.
func (cp *ControlPlane) Patch(ctx context.Context, name string, kind types.PatchType, body string, options ...RequestOption) Response {
	ginkgo.GinkgoHelper()
	return cp.Do(ctx, http.MethodPatch, cp.Path(name), string(kind), []byte(body), options...)
}

// MergePatch applies a JSON merge patch (RFC 7386).
func (cp *ControlPlane) MergePatch(ctx context.Context, name, body string, options ...RequestOption) Response {
	ginkgo.GinkgoHelper()
	return cp.Patch(ctx, name, types.MergePatchType, body, options...)
}

// PatchStatus applies a JSON merge patch to the status subresource.
func (cp *ControlPlane) PatchStatus(ctx context.Context, name, body string, options ...RequestOption) Response {
	ginkgo.GinkgoHelper()
	return cp.Do(ctx, http.MethodPatch, cp.Path(name)+"/status", string(types.MergePatchType), []byte(body), options...)
}

// Apply applies a configuration (YAML or JSON) for a field manager (server-side apply).
func (cp *ControlPlane) Apply(ctx context.Context, manager, name, body string, options ...RequestOption) Response {
	ginkgo.GinkgoHelper()
	return cp.Patch(ctx, name, types.ApplyPatchType, body, append(options, Query("fieldManager", manager))...)
}

// Get reads a Service of the check's namespace.
func (cp *ControlPlane) Get(ctx context.Context, name string) Response {
	ginkgo.GinkgoHelper()
	return cp.Do(ctx, http.MethodGet, cp.Path(name), "", nil)
}

// Delete deletes a Service of the check's namespace.
func (cp *ControlPlane) Delete(ctx context.Context, name string, options ...RequestOption) Response {
	ginkgo.GinkgoHelper()
	return cp.Do(ctx, http.MethodDelete, cp.Path(name), "", nil, options...)
}

// List lists the Services of the check's namespace.
func (cp *ControlPlane) List(ctx context.Context, options ...RequestOption) []corev1.Service {
	ginkgo.GinkgoHelper()
	a := cp.Do(ctx, http.MethodGet, cp.Path(""), "", nil, options...)
	var list corev1.ServiceList
	if err := json.Unmarshal(a.Body, &list); err != nil || !a.Accepted() {
		Abort("%s: the response is not a list: %v", a, err)
	}
	return list.Items
}

// Arrange creates a Service that the check builds upon and returns it as stored. A refusal fails the check. If the server
// assigns no cluster IP or node port where it must, that requirement fails instead, and the check ends.
func (cp *ControlPlane) Arrange(ctx context.Context, svc *corev1.Service) *corev1.Service {
	ginkgo.GinkgoHelper()
	a := cp.Create(ctx, svc)
	if !a.Accepted() {
		As("a Service that the check depends on").Expected("the request to be accepted").Got(a).
			Fail(fmt.Sprintf("a Service that the check depends on was rejected: %s", a))
	}
	cp.invariants.EndIfUnassigned()
	return a.Service
}

// Do sends a request to a path that begins with "/", and returns the response, even an error status. Use it for malformed requests and for
// other resources than Services. It waits while the server is overloaded, and repeats a read that timed out.
//
// The check ends as inconclusive if the server is unreachable or broken, if the client is not authenticated or authorized, or if something
// else than the API server, such as a webhook, refuses the request. If the server stores a dry run on a Service, that requirement fails.
func (cp *ControlPlane) Do(ctx context.Context, method, path, contentType string, body []byte, options ...RequestOption) Response {
	doHelper.mark()
	dryRun := cp.beginDryRun(ctx, method, path, options)
	a, err := cp.Ask(ctx, method, path, contentType, body, options...)
	if err != nil && method != http.MethodGet && transport.ServicePath.MatchString(path) {
		cp.failIfAlwaysDropped(ctx, err, method+" "+path, func() error {
			_, err := cp.roundTrip(ctx, method, path, contentType, body, options)
			return err
		})
	}
	Must(err)
	if dryRun != nil && a.Accepted() && !a.withheld {
		dryRun.EndIfStored(a.Code, a.Service)
	}
	return a
}

// Ask is like Do, but returns an error if there is no response. The request may still have taken effect. Use it in checks that stop a server.
func (cp *ControlPlane) Ask(ctx context.Context, method, path, contentType string, body []byte, options ...RequestOption) (Response, error) {
	askHelper.mark()
	if method != http.MethodGet {
		if features := featuresOf(contentType, body, options); len(features) > 0 {
			state.NeedClaimed(features)
		}
	}
	for {
		a, err := cp.roundTrip(ctx, method, path, contentType, body, options)
		if err != nil {
			return a, fmt.Errorf("%s %s: %w", method, path, err)
		}
		// A client without that right learns nothing of the candidate. A refusal of the object itself has causes.
		if a.Code == http.StatusForbidden && !transport.NoResponse(a.Code, a.message()) && (a.Status == nil || a.Status.Details == nil || len(a.Status.Details.Causes) == 0) {
			if !transport.RefusedByPlugin(a.Code, a.Status) {
				Abort("%s (fixtures/rbac.yaml lists the required RBAC permissions)", a)
			}
			Abort("%s (rejected by an admission plugin of this API server)", a)
		}
		if transport.RefusedByPolicy(a.message()) {
			Abort("%s (rejected by an admission policy of this cluster, not by API validation)", a)
		}
		if transport.AnswersOfBackend(path) {
			return a, nil
		}
		switch {
		case a.Code == http.StatusTooManyRequests:
			pause := transport.RetryPause
			if s, err := strconv.Atoi(a.Header.Get("Retry-After")); err == nil {
				pause = time.Duration(s) * time.Second
			}
			if wait.Sleep(ctx, pause) != nil {
				return a, fmt.Errorf("%s: %w", a, ctx.Err())
			}
			continue
		case transport.NoResponse(a.Code, a.message()), a.Code == http.StatusUnauthorized:
			return a, withoutResponse{a}
		}
		return a, nil
	}
}

// withoutResponse is the error of a request that a server, or what is in front of it, has no response to.
// insist.GaveUp tells by the code whether another time may be better.
type withoutResponse struct{ Response }

// Error describes the request and the code.
func (w withoutResponse) Error() string { return w.String() }

// Status implements apierrors.APIStatus, also for what is no API server.
func (w withoutResponse) Status() metav1.Status {
	return metav1.Status{Code: int32(w.Code), Message: w.message()}
}

func (cp *ControlPlane) roundTrip(ctx context.Context, method, path, contentType string, body []byte, options []RequestOption) (Response, error) {
	target := targetOf(path, options)
	request, err := http.NewRequestWithContext(ctx, method, cp.workspace.Config.Host+target, bytes.NewReader(body))
	if err != nil {
		return Response{}, err
	}
	request.Header.Set("Accept", "application/json")
	request.Header.Set("User-Agent", cp.workspace.Config.UserAgent)
	if contentType != "" {
		request.Header.Set("Content-Type", contentType)
	}
	response, err := cp.workspace.HTTP.Do(request)
	blocked, _ := errors.AsType[*hazard.BlockedError](err)
	if blocked != nil {
		state.EndSkippableStep()
	}
	if blocked != nil && blocked.DryRun != nil {
		response, err = blocked.DryRun, nil
	}
	if err != nil {
		if cause := context.Cause(ctx); cause != nil {
			err = errors.Join(cause, err)
		}
		return Response{}, err
	}
	defer response.Body.Close()
	a := Response{Code: response.StatusCode, Header: response.Header, Request: method + " " + target, withheld: blocked != nil}
	if a.Body, err = transport.ReadBody(response); err != nil {
		return Response{}, err
	}
	for _, w := range response.Header.Values("Warning") {
		a.Warnings = append(a.Warnings, warningText(w))
	}
	err = a.decode()
	return a, err
}

// targetOf is a path with the parameters of the options.
func targetOf(path string, options []RequestOption) string {
	query := url.Values{}
	for _, o := range options {
		o(query)
	}
	if len(query) == 0 {
		return path
	}
	return path + "?" + query.Encode()
}

func encode(svc *corev1.Service) []byte {
	typed := *svc
	typed.APIVersion, typed.Kind = "v1", "Service"
	data, err := json.Marshal(&typed)
	Must(err)
	return bytes.Replace(data, []byte(`,"status":{"loadBalancer":{}}`), nil, 1) // says nothing, and is in the way of a reader
}

// Invariants returns what verifies the responses to the check's requests. It is not a stable API.
func (cp *ControlPlane) Invariants() *invariant.Monitor { return cp.invariants }

// Violated records the violation v for the API response a; see invariant.Monitor.Trial. It is not a stable API.
func (cp *ControlPlane) Violated(a Response, v invariant.Violation) {
	if !a.withheld {
		a.Warnings = nil
		v.Observed = cmp.Or(v.Observed, a.observation().Text)
		cp.invariants.Add(a.recorded(), v)
	}
}

// beginDryRun returns nil unless the request is a dry run on a Service.
func (cp *ControlPlane) beginDryRun(ctx context.Context, method, path string, options []RequestOption) *invariant.DryRun {
	if len(options) == 0 || !strings.Contains(targetOf("", options), "dryRun="+metav1.DryRunAll) {
		return nil
	}
	return cp.invariants.BeginDryRun(method, path, func(path string) invariant.Reading {
		ginkgo.GinkgoHelper()
		a := cp.Do(ctx, http.MethodGet, path, "", nil)
		return invariant.Reading{Code: a.Code, Service: a.Service, Text: a.observation().Text, Request: a.recorded()}
	})
}

// helperMarker replaces ginkgo.GinkgoHelper in a function that is called for every request. GinkgoHelper walks the stack on
// each call, whereas helperMarker does so only once.
type helperMarker struct{ marked atomic.Bool }

// Each of these marks one method of ControlPlane (Create, Do and Ask) as a Ginkgo helper.
var createHelper, doHelper, askHelper helperMarker

// mark tells Ginkgo to skip the calling function when it reports where a failure occurred.
func (h *helperMarker) mark() {
	if !h.marked.Load() {
		ginkgotypes.MarkAsHelper(1)
		h.marked.Store(true)
	}
}

// failIfAlwaysDropped fails the check's first requirement if the server drops a write on every retry, but responds to a different, harmless write
// in between. To drop a request is to close its connection or stream, as when a handler panics. The parameter err is the error of the first try.
func (cp *ControlPlane) failIfAlwaysDropped(ctx context.Context, err error, request string, resend func() error) {
	ginkgo.GinkgoHelper()
	dropped := func(err error) bool {
		// A closed connection may mean that the request crashed the server, so do not resend it on a cluster with real workloads.
		closed := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
		return ctx.Err() == nil && (errors.As(err, new(http2.StreamError)) || closed && !harness.InUse(new(harness.Active.Candidate.Describe())))
	}
	// The control write is an invalid ExternalName Service, so the server allocates and stores nothing.
	control := Service("control", OfType(corev1.ServiceTypeExternalName))
	// If the network drops requests at random, the chance that it drops the write but delivers the control is at most 1/4 per pair.
	pairs := TrialsUntil(3.0 / 4)
	defer cp.log.Aside()()
	for range pairs {
		if !dropped(err) {
			return
		}
		if a, err := cp.roundTrip(ctx, http.MethodPost, cp.servicePath(control), "application/json", encode(control), nil); err != nil ||
			a.Code != http.StatusUnprocessableEntity {
			return
		}
		err = resend()
	}
	if dropped(err) {
		observed := fmt.Sprintf("the server dropped it %d times in a row, and answered another write after each", pairs)
		As("a write to Services").Expected("a response").Observed("%s", observed).AssertAbout(cp.declared.Requirements[0], request+": "+observed)
		Abort("the server drops %s, which the check depends on", request) // the cause is that bug and not the environment, so a baseline can cover it
	}
}
