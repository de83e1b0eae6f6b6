package check

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/retry"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/transport"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/util/insist"
	"github.com/service-conformance/conformance/internal/util/kubeconfig"
	"github.com/service-conformance/conformance/internal/util/kubeversion"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// ControlPlane is what a check sees of the control plane under test: its ranges, a namespace that no other running check uses, and the API.
// The request methods (Create, Get, Patch …) return the server's Response, be it success or refusal. They abort the
// check as unknown when there is no response. All methods are safe for concurrent use.
type ControlPlane struct {
	lease     candidate.ControlPlane
	config    *rest.Config
	http      *http.Client
	client    apiclient.Interface
	base      string
	agent     string
	check     string // its name
	exclusive bool
	traffic   bool
	further   []string // ranges that addresses come from as well
	random    *rand.Rand
	drew      atomic.Bool // the check has used random
	log       *history.Log
	model     recap.Model   // of the log
	server    string        // which of several API servers this is; empty for the first
	serial    *atomic.Int64 // of names
	mu        sync.Mutex
	spaces    []string
	lent      string // that of them which others have had before; empty if none

	usersCluster  bool // it may have any distribution's policies and controllers
	bulk          bulkNamespace
	safeNodePorts *spec.PortRange // see candidate.Description
	chosePorts    atomic.Bool     // FreeNodePorts has been called
	dryRunsLeak   atomic.Bool     // a dry run has left its node port allocated
	others        *transport.ForeignMetadata
	exposure      exposure
	invariants    *invariants
	givenIPs      sync.Map // by FreeClusterIPs
}

func newControlPlane(lease candidate.ControlPlane, d *Declaration, cidr string, what *candidate.Description) (*ControlPlane, error) {
	config, err := transport.RestConfig(lease.Access())
	if err != nil {
		return nil, err
	}
	config.UserAgent = userAgent(d.Name)
	config.QPS, config.Burst = -1, 0 // the server, not the client, sets the pace
	config.WarningHandler = rest.NoWarnings{}
	config.Wrap(func(t http.RoundTripper) http.RoundTripper { return transport.Reads{RoundTripper: t} })
	cp := &ControlPlane{
		lease: lease, config: config, base: config.Host, agent: config.UserAgent, check: d.Name, exclusive: d.Exclusive, traffic: d.Traffic,
		further: what.FurtherServiceCIDRs, safeNodePorts: what.SafeNodePorts, random: seeded(checkid.Of(d.Name) + cidr),
		log: &history.Log{Traffic: d.Traffic, Timeline: d.Timeline}, serial: &atomic.Int64{}, usersCluster: what.Preexisting,
	}
	cp.log.BeforeForgetting = func(h history.History) { cp.model.At(h, func(*recap.Cluster) {}) }
	cp.invariants = newInvariants(cp, what)
	cp.others = transport.NewForeignMetadata(harness.Admission(), cp.owns)
	cp.others.MayFill = d.Exclusive
	if access := lease.Access(); access.Kubeconfig != "" || access.TokenFile != "" || !harness.Admission().Nothing() { // a real cluster
		config.Wrap(func(t http.RoundTripper) http.RoundTripper {
			return transport.OtherWriters{Next: exposureTransport{&cp.exposure, t}, ForeignMetadata: cp.others}
		})
	}
	if !d.Traffic {
		config.Wrap(func(t http.RoundTripper) http.RoundTripper { return changeWatcher{t} })
	}
	if harness.Guarded(what) {
		config.Wrap(func(t http.RoundTripper) http.RoundTripper { return cp.guard(t, what.Disposable) })
	}
	config.Wrap(cp.recording)
	if labels := lease.Access().Metadata.ObjectLabels; len(labels) > 0 {
		config.ContentType = "application/json" // labeling cannot edit a watch in protobuf
		config.Wrap(func(t http.RoundTripper) http.RoundTripper { return transport.Labeling{Next: t, Labels: labels} })
	}
	if cp.http, err = kubeconfig.HTTPClient(config); err != nil {
		return nil, err
	}
	if cp.client, err = apiclient.NewFor(config, cp.http); err != nil {
		return nil, err
	}
	return cp, nil
}

// CIDR is the primary Service range; it is invalid if the candidate does not know it. A check that asks for a range does not apply where addresses come from further
// ranges as well.
func (cp *ControlPlane) CIDR() netip.Prefix {
	if cidrs := cp.CIDRs(); len(cidrs) > 0 {
		return cidrs[0]
	}
	return netip.Prefix{}
}

// CIDRs are the Service ranges, the primary family first, see CIDR.
func (cp *ControlPlane) CIDRs() []netip.Prefix {
	if len(cp.further) > 0 {
		LeaveUnjudged("a cluster without additional ServiceCIDR objects", "the check assumes a single Service CIDR, but additional ServiceCIDR objects also provide %s", strings.Join(cp.further, ", "))
	}
	return cp.lease.ServiceCIDRs()
}

// CIDROf returns the Service range of a family, see CIDR; it is invalid if there is none.
func (cp *ControlPlane) CIDROf(family corev1.IPFamily) netip.Prefix {
	for _, c := range cp.CIDRs() {
		if c.Addr().Is4() == (family == corev1.IPv4Protocol) {
			return c
		}
	}
	return netip.Prefix{}
}

// PrimaryFamily is the family that the cluster uses by default.
func (cp *ControlPlane) PrimaryFamily() corev1.IPFamily {
	if cidrs := cp.lease.ServiceCIDRs(); len(cidrs) > 0 && cidrs[0].Addr().Is6() {
		return corev1.IPv6Protocol
	}
	return corev1.IPv4Protocol
}

// OtherFamily is the family that the cluster does not use by default.
func (cp *ControlPlane) OtherFamily() corev1.IPFamily {
	if cp.PrimaryFamily() == corev1.IPv4Protocol {
		return corev1.IPv6Protocol
	}
	return corev1.IPv4Protocol
}

// NodePorts is the node-port range, both ends included.
func (cp *ControlPlane) NodePorts() (first, last int) { return cp.lease.NodePorts() }

// Has reports whether the candidate offers a capability, for checks that demand more where they can.
func (cp *ControlPlane) Has(c spec.Capability) bool {
	what := harness.Active.Candidate.Describe()
	return what.Has(c)
}

// Simulated reports whether waiting takes no real time.
func (cp *ControlPlane) Simulated() bool { return harness.OnVirtualClock() }

// KnownVersion is like OfVersion, but returns false if the version cannot be read.
func (cp *ControlPlane) KnownVersion(constraint string) bool {
	return harness.HasVersion(new(harness.Active.Candidate.Describe()), constraint)
}

// OfVersion reports whether the candidate is of a version that the constraint admits (spec.ParseVersions), for what is different there.
// If the version cannot be read, the rest of the check is not tested.
func (cp *ControlPlane) OfVersion(constraint string) bool {
	what := harness.Active.Candidate.Describe()
	if kubeversion.Unreadable(what.Version) {
		LeaveUnjudged(harness.ByKnownVersion, harness.VersionUnknown)
	}
	admits, err := kubeversion.ParseConstraint(constraint)
	return err == nil && admits(what.Version)
}

// Client is a typed client for objects other than Services.
func (cp *ControlPlane) Client() apiclient.Interface { return cp.client }

// Rand is a source of random numbers that depends on the run's seed and the check. It is not safe for concurrent use.
func (cp *ControlPlane) Rand() *rand.Rand {
	cp.drew.Store(true)
	return cp.random
}

// Namespace is the namespace of the check.
func (cp *ControlPlane) Namespace() string {
	cp.mu.Lock()
	defer cp.mu.Unlock()
	return cp.spaces[0]
}

// NewNamespace creates a further namespace, removed with the check.
func (cp *ControlPlane) NewNamespace(ctx context.Context) string {
	ginkgo.GinkgoHelper()
	name, err := cp.namespace(ctx)
	Must(err)
	return name
}

// Name returns a name that no other object of the check has.
func (cp *ControlPlane) Name(prefix string) string {
	return fmt.Sprintf("%s-%d", prefix, cp.serial.Add(1))
}

// Restart kills the API server and starts it again on the same storage (capability restart-control-plane), with other ranges if some are named.
func (cp *ControlPlane) Restart(ctx context.Context, serviceCIDRs ...netip.Prefix) {
	ginkgo.GinkgoHelper()
	cp.log.Obstruct("the check restarts the API server")
	cp.log.Add(history.Action("restarted the API server"))
	own, err := candidate.OwnServer(cp.lease)
	if err == nil {
		err = own.Restart(ctx, serviceCIDRs...)
	}
	if candidate.IsUnavailable(err) {
		cannot(err)
	}
	Must(err)
	if t, ok := cp.config.Transport.(*http.Transport); ok {
		t.CloseIdleConnections() // they lead to the server that was killed
	}
}

var namespaceSerial atomic.Int64

// namespacePrefix begins the names of namespaces that the suite makes.
const namespacePrefix = "conformance-"

func (cp *ControlPlane) namespace(ctx context.Context) (string, error) {
	name := fmt.Sprintf(namespacePrefix+"%s-%d-%d", harness.Active.RunID, ginkgo.GinkgoParallelProcess(), namespaceSerial.Add(1))
	if harness.Active.Round > 0 {
		name += "-" + strconv.Itoa(harness.Active.Round)
	}
	cp.mu.Lock()
	cp.spaces = append(cp.spaces, name) // before it exists: whatever becomes of the request, clean looks for it
	cp.mu.Unlock()
	// An interruption must not cut the request off: the server could carry it out after clean has been here.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), harness.Patiently(insist.Timeout))
	defer cancel()
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{testobjects.RunLabel: harness.Active.RunID}}}
	ns.Annotations = map[string]string{testobjects.CheckAnnotation: cp.check}
	if cp.traffic { // some backends use the host network
		ns.Labels[testobjects.PodSecurityLabel] = "privileged"
	}
	metadata := cp.lease.Access().Metadata
	metadata.AddTo(ns)
	if _, err := metadata.CreateNamespace(ctx, cp.client.CoreV1().Namespaces(), ns); err != nil {
		return "", fmt.Errorf("create namespace %s: %w", name, err)
	}
	return name, nil
}

// live makes a namespace that was lent that of the check: Release gives it back.
func (cp *ControlPlane) live(lent string) {
	cp.mu.Lock()
	defer cp.mu.Unlock()
	cp.spaces, cp.lent = []string{lent}, lent
}

// ArrangeIPAddress creates an IPAddress that the check builds upon, without a request where the control plane allows it.
// It is for checks that need thousands. The caller must not change the object afterwards.
func (cp *ControlPlane) ArrangeIPAddress(ctx context.Context, address *networkingv1.IPAddress) error {
	if store, ok := cp.lease.(contract.IPAddressStore); ok && ctx.Err() == nil {
		cp.log.Obstruct(history.TooManyRequests)
		cp.invariants.bands.rangesChanged.Store(true)
		return store.StoreIPAddress(address)
	}
	_, err := insist.Create(ctx, cp.client.NetworkingV1().IPAddresses(), address)
	return err
}

// Discardable reports whether the server is emptied or replaced after the check, which then need not delete what it created.
func (cp *ControlPlane) Discardable() bool { return cp.lease.Access().Discardable }

// worthDeleting is how many Services kube-apiserver deletes in the CPU time that a new server needs to start.
const worthDeleting = 300

// clean removes what the check created. An interruption does not stop it.
func (cp *ControlPlane) clean(interruptible ginkgo.SpecContext) {
	if cp.keep() {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(interruptible), cleanTimeout)
	defer cancel()
	var err error
	ctx = context.WithValue(ctx, transport.CleaningUp{}, true)
	if cp.serial.Load() <= worthDeleting || !cp.Discardable() {
		if err = cp.removeNamespaces(ctx); err != nil && cp.disturbance(contract.Use{Outage: true}) != "" {
			err = cp.removeNamespaces(ctx)
		}
	}
	if cp.exclusive {
		transport.Disconnect(cp.lease.Access())
	}
	if err != nil && ginkgo.CurrentSpecReport().Failed() { // which this must not hide
		Record("cleanup", "%v", err)
		return
	}
	Must(err)
}

// cleanRetries are the pauses before a server that could not be asked is asked again. They sum up to 6 seconds, so that
// a run whose server has gone ends.
var cleanRetries = wait.Backoff{Duration: transport.RetryPause, Factor: 2, Steps: 6}

// removeNamespaces removes all that can be removed; what is wrong with one namespace lets no other one stay.
func (cp *ControlPlane) removeNamespaces(ctx context.Context) error {
	var errs []error
	for _, ns := range cp.spaces {
		errs = append(errs, retry.OnError(cleanRetries, func(err error) bool { return ctx.Err() == nil && Transient(err) }, func() error { return cp.removeNamespace(ctx, ns) }))
	}
	return errors.Join(errs...)
}

// removeNamespace removes the Services first, because their addresses and node ports are free only when they are gone.
// Not every control plane has a controller that empties namespaces.
func (cp *ControlPlane) removeNamespace(ctx context.Context, ns string) error {
	err := cp.deleteServices(ctx, ns)
	if err == nil && cp.usersCluster && cp.reopenHealthChecks(ctx, ns) {
		err = cp.deleteServices(ctx, ns)
	}
	if err != nil {
		err = fmt.Errorf("delete the Services of namespace %s: %w", ns, err)
	}
	if ns == cp.lent {
		return err
	}
	zero := int64(0)
	deleteErr := cp.client.CoreV1().Namespaces().Delete(ctx, ns, metav1.DeleteOptions{GracePeriodSeconds: &zero})
	if deleteErr != nil && !apierrors.IsNotFound(deleteErr) && !apierrors.IsConflict(deleteErr) {
		err = errors.Join(err, fmt.Errorf("delete namespace %s: %w", ns, deleteErr))
	}
	return err
}

// Transient reports whether a later try may succeed. There was no response, or the server is busy or out of order.
func Transient(err error) bool {
	status := apierrors.APIStatus(nil)
	return !errors.As(err, &status) || apierrors.IsTooManyRequests(err) || insist.GaveUp(err)
}

// One request deletes up to deletePage Services, and at least leastDeletePage of them. kube-apiserver cuts off a
// request that takes longer than 34 seconds (requestTimeoutUpperBound in its handlers).
const deletePage, leastDeletePage = 500, 500 / 4 / 4 / 4

// DeleteServices deletes all Services in the namespace of the check, and those of InBulk.
func (cp *ControlPlane) DeleteServices(ctx context.Context) error {
	err := cp.deleteServices(ctx, cp.Namespace())
	for _, ns := range cp.bulk.added {
		err = errors.Join(err, cp.deleteServices(ctx, ns))
	}
	return err
}

// deleteServices deletes all Services of a namespace. It removes finalizers that a failed check has left on them. The
// responses to the deletions name them, which saves a list: a consistent one takes 100 ms. A server that is too slow
// for a page is asked for a smaller one.
func (cp *ControlPlane) deleteServices(ctx context.Context, ns string) error {
	page := deletePage
	for {
		n, err := cp.deletePageOfServices(ctx, ns, page)
		switch {
		case insist.GaveUp(err) && page > leastDeletePage && ctx.Err() == nil:
			page /= 4
		case err != nil || n != page: // more of them: the server knows no pages
			return err
		}
	}
}

// deletePageOfServices returns how many Services it deleted.
func (cp *ControlPlane) deletePageOfServices(ctx context.Context, ns string, page int) (int, error) {
	result := cp.client.CoreV1().RESTClient().Delete().Namespace(ns).Resource("services").Param("limit", strconv.Itoa(page)).Do(ctx)
	if response, err := result.Raw(); err == nil && !bytes.Contains(response, []byte("finalizers")) {
		var deleted struct{ Items []json.RawMessage } // they need not be decoded further
		err := json.Unmarshal(response, &deleted)
		return len(deleted.Items), err
	}
	var deleted corev1.ServiceList
	if err := result.Into(&deleted); err != nil {
		return 0, err
	}
	held := 0 // by the finalizers of others
	for i := range deleted.Items {
		svc := &deleted.Items[i]
		if err := testobjects.ReleaseService(ctx, cp.client.CoreV1().Services(ns), svc); err != nil {
			return 0, err
		}
		if testobjects.FreeOfChecks(svc); len(svc.Finalizers) > 0 {
			held++
		}
	}
	if held == page {
		return 0, nil // the next page would be the same
	}
	return len(deleted.Items), nil
}

// AddedAnnotationBytes is the size of the annotations that admission control adds to a new Service.
func (cp *ControlPlane) AddedAnnotationBytes(ctx context.Context) int {
	ginkgo.GinkgoHelper()
	if a := harness.Admission(); a != nil && len(a.Annotations) > 0 {
		cp.Arrange(ctx, Service(cp.Name("trial")))
	}
	return int(cp.others.AnnotationBytes.Load())
}

// Another starts a second API server on the same storage (capability several-api-servers), with the given Kubernetes
// feature gates. The returned ControlPlane has the same ranges and namespace. The server stops when the check ends.
func (cp *ControlPlane) Another(ctx context.Context, gates map[string]bool) *ControlPlane {
	ginkgo.GinkgoHelper()
	cp.log.Obstruct("the check starts a second API server")
	var access candidate.Access
	own, err := candidate.OwnServer(cp.lease)
	if err == nil {
		access, err = own.AnotherServer(ctx, gates)
	}
	if candidate.IsUnavailable(err) {
		cannot(err)
	}
	Must(err)
	ginkgo.DeferCleanup(transport.Disconnect, access)
	what := harness.Active.Candidate.Describe()
	other, err := newControlPlane(&secondServerLease{cp.lease, access}, current.declared, "another", &what)
	Must(err)
	other.spaces = []string{cp.Namespace()}
	other.log, other.serial, other.server = cp.log, cp.serial, "second API server"
	other.invariants = cp.invariants
	return other
}

type secondServerLease struct {
	candidate.ControlPlane
	access candidate.Access
}

func (l *secondServerLease) Access() candidate.Access { return l.access }
