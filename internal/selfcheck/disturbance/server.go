package disturbance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/apiserver"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/tier/reference/variant"
)

// Plan specifies how one run departs from the plain reference: conforming variations in its behavior (Variants), and interference
// such as outages. OutageAt and DeletionAt are request numbers; 0 means never.
type Plan struct {
	Variants        variant.Set
	Annotate, Admit bool
	Lag             time.Duration
	// At request number OutageAt, the server closes all connections, and then aborts every request for the duration of Outage.
	OutageAt int64
	Outage   time.Duration
	// At request number DeletionAt, the server deletes the namespace that the request is for.
	DeletionAt int64
}

func (p Plan) String() string {
	parts := p.Variants.Names()
	add := func(on bool, format string, arguments ...any) {
		if on {
			parts = append(parts, fmt.Sprintf(format, arguments...))
		}
	}
	add(p.Annotate, "a controller that annotates after %s", p.Lag)
	add(p.Admit, "a webhook that adds a finalizer")
	add(p.OutageAt > 0, "an outage of %s", p.Outage)
	add(p.DeletionAt > 0, "a deleted namespace")
	return cmp.Or(strings.Join(parts, ", "), "the plain reference")
}

// Random returns a plan with at least one disturbance, for a run that sends about the given number of requests.
func Random(random *rand.Rand, requests int64) Plan {
	kinds := 1 + random.IntN(15)
	p := Plan{Annotate: kinds&1 != 0, Admit: kinds&2 != 0, Lag: time.Duration(random.IntN(20)) * time.Millisecond}
	if kinds&4 != 0 {
		p.OutageAt, p.Outage = 1+random.Int64N(requests), time.Duration(1+random.IntN(3))*time.Second
	}
	if kinds&8 != 0 {
		p.DeletionAt = 1 + random.Int64N(requests)
	}
	return p
}

// Server is the reference API server on a loopback port, with the disturbances of a plan.
type Server struct {
	plan         Plan
	server       *apiserver.Server
	frontend     *httptest.Server
	client       apiclient.Interface
	stop         func()
	requestCount atomic.Int64
	isDown       atomic.Bool
}

// Start starts a Server with the given plan and faults, and writes a kubeconfig for it to the given path.
func Start(plan Plan, faults fault.Set, kubeconfig string) (s *Server, err error) {
	s = &Server{plan: plan}
	options := apiserver.Options{ServiceCIDRs: spec.DefaultServiceCIDRs[:1], Faults: faults, Variants: plan.Variants}
	if plan.Admit {
		options.Admit = Admit
	}
	if s.server, err = apiserver.New(options); err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	s.frontend, s.stop = httptest.NewServer(s), stop
	if err = s.server.Start(); err == nil {
		s.client, err = apiclient.New(&rest.Config{Host: s.server.URL(), QPS: -1, WarningHandler: rest.NoWarnings{}})
	}
	if err == nil {
		err = os.WriteFile(kubeconfig, fmt.Appendf(nil, "current-context: c\ncontexts: [{name: c, context: {cluster: c}}]\nclusters: [{name: c, cluster: {server: %q}}]\n", s.frontend.URL), 0o600)
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	if plan.Admit || plan.Annotate {
		go (&Controller{s.client, plan.Annotate, plan.Lag}).Run(klog.NewContext(ctx, logr.Discard()))
	}
	return s, nil
}

// Requests returns the number of requests that checks have sent in their namespaces.
func (s *Server) Requests() int64 { return s.requestCount.Load() }

// Close stops the server.
func (s *Server) Close() error {
	s.stop()
	s.frontend.CloseClientConnections()
	s.frontend.Close()
	return s.server.Close()
}

var namespacePathPattern = regexp.MustCompile(`/namespaces/(conformance-[^/]+)/`)

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if in := namespacePathPattern.FindStringSubmatch(r.URL.Path); in != nil && strings.HasPrefix(r.UserAgent(), "service-conformance/") && !strings.Contains(in[1], "admission") {
		n := s.requestCount.Add(1)
		if n == s.plan.DeletionAt {
			_ = s.client.CoreV1().Namespaces().Delete(r.Context(), in[1], metav1.DeleteOptions{}) // the namespace may not exist
		}
		if n == s.plan.OutageAt {
			s.isDown.Store(true)
			time.AfterFunc(s.plan.Outage, func() { s.isDown.Store(false) })
			s.frontend.CloseClientConnections()
		}
	}
	if s.isDown.Load() {
		panic(http.ErrAbortHandler)
	}
	s.server.ServeHTTP(w, r)
}
