package check

import (
	"cmp"
	"context"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/check/harness"
)

// defaultTimeout bounds a check that does not set its own. A check that runs into it is unknown.
const defaultTimeout = 60 * time.Second

// defaultTrafficTimeout is defaultTimeout for checks that send traffic: more than what the convergence of several changes may take.
const defaultTrafficTimeout = 3 * time.Minute

// Option refines a declaration.
type Option func(*Declaration)

// Body is the code of a check. The context ends at the check's timeout and on interruption.
type Body = func(ctx context.Context, cp *ControlPlane)

// TrafficBody is the code of a check that sends traffic. It needs a data plane.
type TrafficBody = func(ctx context.Context, net *Network)

// OnEachServiceCIDR runs the check once for each range, each on a control plane that has this range. The body computes its
// demands from cp.CIDR(), so the ranges may be replaced (--service-cidr). Two ranges joined by a comma are dual stack.
func OnEachServiceCIDR(cidrs ...string) Option {
	return func(d *Declaration) { d.ServiceCIDRs = append(d.ServiceCIDRs, cidrs...) }
}

// OnServiceCIDR runs the check on exactly this range, whose numbers the document states. --service-cidr does not replace it.
func OnServiceCIDR(cidr string) Option {
	return func(d *Declaration) { d.ServiceCIDRs, d.FixedRange = append(d.ServiceCIDRs, cidr), true }
}

// DualStack runs the check on a control plane with ranges of both families.
func DualStack() Option {
	return func(d *Declaration) { d.DualStack = true; d.Needs = append(d.Needs, spec.DualStack) }
}

// SingleStack runs the check on a control plane with a range of one family only.
func SingleStack() Option {
	return func(d *Declaration) { d.Needs = append(d.Needs, spec.SingleStack) }
}

// Exclusive gives the check a control plane of its own, on which nobody else creates Services. For checks that fill a
// range, count its addresses or observe their order. On a disposable cluster, a few other Services may already exist.
func Exclusive() Option {
	return func(d *Declaration) {
		d.Exclusive = true
		d.Needs = append(d.Needs, spec.ExhaustibleRange)
	}
}

// WithoutDNSService is Exclusive for a check that needs the address of the cluster's DNS Service, which is removed meanwhile.
func WithoutDNSService() Option {
	return func(d *Declaration) { d.WithoutDNS = true; Exclusive()(d) }
}

// NodePorts asks for a control plane with this node-port range ("30000-30063"), exclusively.
func NodePorts(r string) Option {
	return func(d *Declaration) { d.NodePorts = r; Exclusive()(d) }
}

// Needs adds capabilities to those that the requirements name.
func Needs(cs ...spec.Capability) Option {
	return func(d *Declaration) { d.Needs = append(d.Needs, cs...) }
}

// Versions restricts the check to Kubernetes versions (spec.ParseVersions), beyond what its requirements say.
func Versions(constraint string) Option {
	return func(d *Declaration) { d.Versions = append(d.Versions, constraint) }
}

// Also binds the check to further requirements.
func Also(ids ...spec.ID) Option {
	return func(d *Declaration) { d.Requirements = append(d.Requirements, ids...) }
}

// Aside binds the check to further requirements, which only demands inside of Deciding are about: a failure of any other leaves them undecided.
func Aside(ids ...spec.ID) Option {
	return func(d *Declaration) {
		d.Requirements = append(d.Requirements, ids...)
		d.Aside = append(d.Aside, ids...)
	}
}

// MayFail names requirements that the check does not set out to test, but can find broken. --focus on one of them selects the check.
func MayFail(ids ...spec.ID) Option {
	return func(d *Declaration) { d.MayFail = append(d.MayFail, ids...) }
}

// Slow leaves the check out unless the run asks for slow checks. That is missing evidence, unless the check also has Deepens.
func Slow() Option { return func(d *Declaration) { d.Slow = true } }

// Deepens says that the check adds depth to requirements that other checks decide. A run may leave it out to save time, and
// lacks no evidence if it has decided all of them. Without arguments, they are those that the check is bound to so far.
func Deepens(ids ...spec.ID) Option {
	return func(d *Declaration) {
		if d.Deepens = slices.Clone(ids); len(ids) == 0 {
			d.Deepens = slices.Clone(d.Requirements)
		}
	}
}

// Alone runs the check while no other one runs. A busy machine cannot tell a second of waiting from a second of work.
// Such checks come last; let them be short.
func Alone() Option { return func(d *Declaration) { d.Alone = true } }

// AloneUnless is Alone where the candidate does not offer the capability: there the check does to what all share what it would do to something of its own.
func AloneUnless(c spec.Capability) Option { return func(d *Declaration) { d.AloneUnless = c } }

// OwnNodes says how many nodes the check adds at most. One that needs spec.OwnNodes or spec.ProxyConfiguration adds one if it does not say.
func OwnNodes(n int) Option { return func(d *Declaration) { d.DeclaredNodes = n } }

// Long lets the check begin before others, with those that stand in the same container. It waits for seconds that
// others can use, and would delay the end of the run. It doubles defaultTrafficTimeout.
func Long() Option { return func(d *Declaration) { d.Long = true } }

// Timeout replaces the default time limit of one minute, or three for a check that sends traffic.
func Timeout(t time.Duration) Option { return func(d *Declaration) { d.Timeout = t } }

// It declares a check of a requirement. text is its title, a complete statement that is unique for the requirement. args are
// Options and, last, a Body or a TrafficBody. Call it inside a Ginkgo container of a package below suites/, or of
// another package. The directory of that package is then the name of the suite.
func It(id spec.ID, text string, args ...any) {
	ginkgo.GinkgoHelper()
	d := Declaration{Requirements: []spec.ID{id}, Timeout: defaultTimeout}
	var body any
	for _, a := range args {
		switch a := a.(type) {
		case Option:
			a(&d)
		case Body:
			body = a
		case TrafficBody:
			body, d.Traffic = a, true
			d.Needs = append(d.Needs, spec.DataPlane)
			if d.Timeout == defaultTimeout {
				d.Timeout = defaultTrafficTimeout
			}
		default:
			panic(fmt.Sprintf("check %q: argument of type %T is neither an option nor a body", text, a))
		}
	}
	// Long checks start together. A pod that one of them starts later queues behind the first pods of all the others.
	if d.Long && d.Traffic && d.Timeout == defaultTrafficTimeout {
		d.Timeout *= 2
	}
	if body == nil {
		panic(fmt.Sprintf("check %q has no body", text))
	}
	caller := make([]uintptr, 1)
	runtime.Callers(2, caller)
	frame, _ := runtime.CallersFrames(caller).Next()
	suite, location := placed(&frame)
	d.Suite, d.Location = suite, cmp.Or(d.Location, location) // an option may have set it
	if d.BuiltIn() {                                          // a suite may have several packages
		d.Suite = strings.Split(d.Location, "/")[1]
	}
	d.Name, d.Title = checkid.Name(id, text), text
	for _, id := range d.Requirements {
		r := spec.Default().Get(id)
		if r == nil {
			panic(fmt.Sprintf("check %q: requirement %q is not in the catalogue: run go generate ./framework/spec", text, id))
		}
		d.Needs = append(d.Needs, r.Needs...)
		d.Versions = append(d.Versions, r.Versions)
	}
	harness.Register(d, func(ctx ginkgo.SpecContext, d *Declaration, cidr string) { run(ctx, d, cidr, body) }, judge)
}

// module is the path of the module that this package is of, with a slash.
var module = strings.TrimSuffix(reflect.TypeFor[ControlPlane]().PkgPath(), "framework/check")

// placed returns the suite of a check that stands in a function, and its file:line. The file is told by its package, without
// the module of this program: "suites/proxy/dns/dns.go:141".
func placed(in *runtime.Frame) (suite, location string) {
	// A function's name is that of its package, a dot and the rest, which has no slash.
	slash := strings.LastIndex(in.Function, "/") + 1
	name, _, _ := strings.Cut(in.Function[slash:], ".")
	pkg := strings.TrimPrefix(in.Function[:slash]+name, module)
	return filepath.Base(filepath.Dir(in.File)), fmt.Sprintf("%s/%s:%d", pkg, filepath.Base(in.File), in.Line)
}

// seeded returns a source of random numbers that depends only on the run's seed and the text.
func seeded(text string) *rand.Rand {
	hash := fnv.New64a()
	hash.Write([]byte(text))
	return rand.New(rand.NewPCG(uint64(ginkgo.GinkgoRandomSeed()), hash.Sum64()))
}

func userAgent(name string) string {
	version := harness.Active.Version
	if version == "" {
		version = "devel"
	}
	name, _, _ = strings.Cut(name, ":")
	return "service-conformance/" + version + " (" + name + ")"
}

// FirstSlice marks a check as the first, short part of a generated list of test scenarios. That part tries all or most values of each setting once, so it finds
// bugs quickly. A run therefore starts the check early, unless it takes over a minute.
func FirstSlice() Option { return func(d *Declaration) { d.FirstSlice = true } }
