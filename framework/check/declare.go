package check

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/state"
)

// defaultTimeout bounds a check that does not set its own. A check that runs into it is unknown.
const defaultTimeout = 60 * time.Second

// defaultTrafficTimeout is defaultTimeout for checks that send traffic: more than what the convergence of several changes may take.
const defaultTrafficTimeout = 3 * time.Minute

// Body is the code of a check. The context ends at the check's timeout and on interruption.
type Body = func(ctx context.Context, cp *ControlPlane)

// TrafficBody is the code of a check that sends traffic. It needs a data plane.
type TrafficBody = func(ctx context.Context, net *Network)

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
	harness.Register(d, func(ctx ginkgo.SpecContext, d *Declaration, cidr string) { run(ctx, d, cidr, body) }, state.Judge)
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

// run runs a check with the ControlPlane or Network that its body takes.
func run(node ginkgo.SpecContext, d *Declaration, cidr string, body any) {
	countAssertions()
	state.Run(node, d, cidr, func(lease candidate.ControlPlane, plane candidate.DataPlane, what *candidate.Description) (*state.Session, state.Body, error) {
		cp, err := newControlPlane(lease, d, cidr, what)
		switch {
		case err != nil:
			return nil, nil, err
		case d.Traffic:
			return cp.session, func(ctx context.Context) { body.(TrafficBody)(ctx, newNetwork(cp, plane)) }, nil
		}
		return cp.session, func(ctx context.Context) { body.(Body)(ctx, cp) }, nil
	})
}
