// Package workspace is a check's share of a control plane: its API client and its namespaces. It cleans up after the check, and
// tells whether an outside event has disturbed it.
package workspace

import (
	"cmp"
	"net/http"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/transport"
	"github.com/service-conformance/conformance/internal/model/hazard"
	"github.com/service-conformance/conformance/internal/util/kubeconfig"
)

// Workspace is a client of a leased control plane, and the namespaces that it has there. Its methods are safe for concurrent use.
type Workspace struct {
	Lease candidate.ControlPlane
	// Config has the server's URL and the User-Agent. HTTP and Client are set by Connect.
	Config *rest.Config
	HTTP   *http.Client
	Client apiclient.Interface
	// Others tracks what admission control and other controllers write to the Services.
	Others *transport.ForeignMetadata

	declared    *harness.Declaration
	description candidate.Description
	exposure    exposure

	mu     sync.Mutex
	spaces []string
	lent   string // that of them which others have had before; empty if none
}

// New returns the workspace of check d, without a client or a namespace.
func New(lease candidate.ControlPlane, d *harness.Declaration, what *candidate.Description) (*Workspace, error) {
	config, err := transport.RestConfig(lease.Access())
	if err != nil {
		return nil, err
	}
	config.UserAgent = userAgent(d.Name)
	config.QPS, config.Burst = -1, 0 // the server, not the client, sets the pace
	config.WarningHandler = rest.NoWarnings{}
	w := &Workspace{Lease: lease, Config: config, declared: d, description: *what}
	w.Others = transport.NewForeignMetadata(harness.Admission(), w.Owns)
	w.Others.MayFill = d.Exclusive
	return w, nil
}

// Hooks let a check observe its requests. Each may be nil.
type Hooks struct {
	// Attempted wraps every request, and Allowed only those that are not blocked.
	Attempted, Allowed func(http.RoundTripper) http.RoundTripper
	// Blocked is told why a request is blocked: it could harm other workloads.
	Blocked func(reason string)
}

// Connect creates the clients.
func (w *Workspace) Connect(hooks Hooks) (err error) {
	config, access := w.Config, w.Lease.Access()
	config.Wrap(func(t http.RoundTripper) http.RoundTripper { return transport.Reads{RoundTripper: t} })
	if access.Kubeconfig != "" || access.TokenFile != "" || !harness.Admission().Nothing() { // a real cluster
		config.Wrap(func(t http.RoundTripper) http.RoundTripper {
			return transport.OtherWriters{Next: exposureTransport{&w.exposure, t}, ForeignMetadata: w.Others}
		})
	}
	config.Wrap(hooks.Allowed)
	if harness.Guarded(&w.description) {
		config.Wrap(func(t http.RoundTripper) http.RoundTripper { return w.guard(t, hooks.Blocked) })
	}
	config.Wrap(hooks.Attempted)
	if labels := access.Metadata.ObjectLabels; len(labels) > 0 {
		config.ContentType = "application/json" // labeling cannot edit a watch in protobuf
		config.Wrap(func(t http.RoundTripper) http.RoundTripper { return transport.Labeling{Next: t, Labels: labels} })
	}
	if w.HTTP, err = kubeconfig.HTTPClient(config); err != nil {
		return err
	}
	w.Client, err = apiclient.NewFor(config, w.HTTP)
	return err
}

// guard returns a transport that blocks requests that could harm other workloads.
func (w *Workspace) guard(next http.RoundTripper, blocked func(reason string)) http.RoundTripper {
	g := &hazard.Guard{
		Next: next, Primary: w.PrimaryFamily(), DryRun: harness.Usable(spec.FeatureDryRun),
		Owns: w.Owns, Disposable: w.description.Disposable, Blocked: blocked,
	}
	if blocked == nil {
		g.Blocked = func(string) {}
	}
	if safe := w.description.SafeNodePorts; safe != nil {
		first, last := w.Lease.NodePorts()
		g.NodePorts = &hazard.NodePorts{Range: spec.PortRange{First: first, Last: last}, Safe: *safe}
	}
	return g
}

// PrimaryFamily is the IP family that the cluster uses by default.
func (w *Workspace) PrimaryFamily() corev1.IPFamily {
	if cidrs := w.Lease.ServiceCIDRs(); len(cidrs) > 0 && cidrs[0].Addr().Is6() {
		return corev1.IPv6Protocol
	}
	return corev1.IPv4Protocol
}

func userAgent(name string) string {
	version := cmp.Or(harness.Active.Version, "devel")
	name, _, _ = strings.Cut(name, ":")
	return "service-conformance/" + version + " (" + name + ")"
}

// Withholds reports whether the run would refuse to store an object, because it could harm other workloads.
func (w *Workspace) Withholds(object runtime.Object) bool {
	if harness.InUse(&w.description) && hazard.Of(object, w.PrimaryFamily()) != "" {
		return true
	}
	// Even a disposable cluster may have a real load balancer, and a node port that the server picks could lie outside the safe range.
	svc, isService := object.(*corev1.Service)
	return isService && harness.Guarded(&w.description) && w.description.SafeNodePorts != nil && len(hazard.DynamicNodePorts(svc)) > 0
}
