package check

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/invariant"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/check/transport"
	"github.com/service-conformance/conformance/internal/check/workspace"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/util/insist"
	"github.com/service-conformance/conformance/internal/util/kubeversion"
)

// ControlPlane is what a check sees of the control plane under test: its ranges, a namespace that no other running check uses, and the API.
// The request methods (Create, Get, Patch …) return the server's Response, be it success or refusal. They abort the
// check as unknown when there is no response. All methods are safe for concurrent use.
type ControlPlane struct {
	session     *state.Session
	workspace   *workspace.Workspace
	description candidate.Description
	declared    *Declaration
	log         *history.Log
	invariants  *invariant.Monitor
	server      string // which of several API servers this is; empty for the first
	bulk        bulkNamespace

	mu     sync.Mutex // guards random
	random *rand.Rand

	chosePorts  atomic.Bool // FreeNodePorts has been called
	dryRunsLeak atomic.Bool // a dry run has left its node port allocated
	givenIPs    sync.Map    // by FreeClusterIPs
}

func newControlPlane(lease candidate.ControlPlane, d *Declaration, cidr string, what *candidate.Description) (*ControlPlane, error) {
	w, err := workspace.New(lease, d, what)
	if err != nil {
		return nil, err
	}
	s := &state.Session{Workspace: w, Log: &history.Log{Traffic: d.Traffic, Timeline: d.Timeline}}
	s.Log.BeforeForgetting = func(h history.History) { s.Model.At(h, func(*recap.Cluster) {}) }
	cp := &ControlPlane{
		session: s, workspace: w, log: s.Log, invariants: invariant.New(w, s.Log, d, what),
		description: *what, declared: d, random: harness.Seeded(checkid.Of(d.Name) + cidr),
	}
	s.Invariants = cp.invariants
	hooks := workspace.Hooks{Attempted: cp.recording, Allowed: cp.withUnusedValues, Blocked: state.Withholder()}
	if !d.Traffic {
		hooks.Allowed = func(t http.RoundTripper) http.RoundTripper { return changeWatcher{t} }
	}
	return cp, w.Connect(hooks)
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
	if len(cp.description.FurtherServiceCIDRs) > 0 {
		LeaveUnjudged("a cluster without additional ServiceCIDR objects",
			"the check assumes a single Service CIDR, but additional ServiceCIDR objects also provide %s",
			strings.Join(cp.description.FurtherServiceCIDRs, ", "))
	}
	return cp.workspace.Lease.ServiceCIDRs()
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
func (cp *ControlPlane) PrimaryFamily() corev1.IPFamily { return cp.workspace.PrimaryFamily() }

// OtherFamily is the family that the cluster does not use by default.
func (cp *ControlPlane) OtherFamily() corev1.IPFamily {
	if cp.PrimaryFamily() == corev1.IPv4Protocol {
		return corev1.IPv6Protocol
	}
	return corev1.IPv4Protocol
}

// NodePorts is the node-port range, both ends included.
func (cp *ControlPlane) NodePorts() (first, last int) { return cp.workspace.Lease.NodePorts() }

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
func (cp *ControlPlane) Client() apiclient.Interface { return cp.workspace.Client }

// Rand is a source of random numbers that depends on the run's seed and the check. It is not safe for concurrent use.
func (cp *ControlPlane) Rand() *rand.Rand {
	cp.session.Drew.Store(true)
	return cp.random
}

// Namespace is the namespace of the check.
func (cp *ControlPlane) Namespace() string { return cp.workspace.Namespace() }

// NewNamespace creates a further namespace, removed with the check.
func (cp *ControlPlane) NewNamespace(ctx context.Context) string {
	ginkgo.GinkgoHelper()
	name, err := cp.workspace.CreateNamespace(ctx)
	Must(err)
	return name
}

// Name returns a name that no other object of the check has.
func (cp *ControlPlane) Name(prefix string) string {
	return fmt.Sprintf("%s-%d", prefix, cp.session.Names.Add(1))
}

// Restart kills the API server and starts it again on the same storage (capability restart-control-plane), with other ranges if some are named.
func (cp *ControlPlane) Restart(ctx context.Context, serviceCIDRs ...netip.Prefix) {
	ginkgo.GinkgoHelper()
	cp.log.Obstruct("the check restarts the API server")
	cp.log.Add(history.Action("restarted the API server"))
	own, err := candidate.OwnServer(cp.workspace.Lease)
	if err == nil {
		err = own.Restart(ctx, serviceCIDRs...)
	}
	Must(err)
	if t, ok := cp.workspace.Config.Transport.(*http.Transport); ok {
		t.CloseIdleConnections() // they lead to the server that was killed
	}
}

// ArrangeIPAddress creates an IPAddress that the check builds upon, without a request where the control plane allows it.
// It is for checks that need thousands. The caller must not change the object afterwards.
func (cp *ControlPlane) ArrangeIPAddress(ctx context.Context, address *networkingv1.IPAddress) error {
	if store, ok := cp.workspace.Lease.(contract.IPAddressStore); ok && ctx.Err() == nil {
		cp.log.Obstruct(history.TooManyRequests)
		cp.invariants.NoteRangesChanged()
		return store.StoreIPAddress(address)
	}
	_, err := insist.Create(ctx, cp.workspace.Client.NetworkingV1().IPAddresses(), address)
	return err
}

// Discardable reports whether the server is emptied or replaced after the check, which then need not delete what it created.
func (cp *ControlPlane) Discardable() bool { return cp.workspace.Lease.Access().Discardable }

// DeleteServices deletes all Services in the namespace of the check, and those of InBulk.
func (cp *ControlPlane) DeleteServices(ctx context.Context) error {
	err := cp.workspace.DeleteServices(ctx, cp.Namespace())
	for _, ns := range cp.bulk.added {
		err = errors.Join(err, cp.workspace.DeleteServices(ctx, ns))
	}
	return err
}

// AddedAnnotationBytes is the size of the annotations that admission control adds to a new Service.
func (cp *ControlPlane) AddedAnnotationBytes(ctx context.Context) int {
	ginkgo.GinkgoHelper()
	if a := harness.Admission(); a != nil && len(a.Annotations) > 0 {
		cp.Arrange(ctx, Service(cp.Name("trial")))
	}
	return int(cp.workspace.Others.AnnotationBytes.Load())
}

// Another starts a second API server on the same storage (capability several-api-servers), with the given Kubernetes
// feature gates. The returned ControlPlane has the same ranges and namespace. The server stops when the check ends.
func (cp *ControlPlane) Another(ctx context.Context, gates map[string]bool) *ControlPlane {
	ginkgo.GinkgoHelper()
	cp.log.Obstruct("the check starts a second API server")
	var access candidate.Access
	own, err := candidate.OwnServer(cp.workspace.Lease)
	if err == nil {
		access, err = own.AnotherServer(ctx, gates)
	}
	Must(err)
	ginkgo.DeferCleanup(transport.Disconnect, access)
	what := harness.Active.Candidate.Describe()
	other, err := newControlPlane(&secondServerLease{cp.workspace.Lease, access}, cp.declared, "another", &what)
	Must(err)
	other.workspace.Borrow(cp.Namespace())
	other.session, other.log, other.server = cp.session, cp.log, "second API server"
	other.invariants = cp.invariants
	return other
}

type secondServerLease struct {
	candidate.ControlPlane
	access candidate.Access
}

func (l *secondServerLease) Access() candidate.Access { return l.access }
