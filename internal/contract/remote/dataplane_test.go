package remote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/service-conformance/conformance/framework/candidate"
)

// candidateStub is a candidate with one data plane. It records the DualStack field of each request.
type candidateStub struct {
	*stub
	plane     *fakeDataPlane
	dualStack []bool
}

func (s *candidateStub) DataPlane(_ context.Context, r candidate.DataPlaneRequest) (candidate.DataPlane, error) {
	if s.fail != nil {
		return nil, s.fail
	}
	s.dualStack = append(s.dualStack, r.DualStack)
	return s.plane, nil
}

type recordedCall struct {
	method    string
	arguments []any
}

type fakeDataPlane struct {
	stubPlane
	nodes       []candidate.Node
	addresses   []netip.Addr
	calls       []recordedCall
	fail        error
	passSignals chan struct{} // if set, Pass signals on this channel when it starts, and again once its context is canceled

	pod         candidate.Pod
	outcomes    [][]candidate.Outcome
	resolutions []candidate.Resolution
	text        string
	env         []string
	node        candidate.Node
	state       candidate.ProxyState
}

func (r *fakeDataPlane) record(method string, arguments ...any) error {
	r.calls = append(r.calls, recordedCall{method, arguments})
	return r.fail
}

func (r *fakeDataPlane) Nodes() []candidate.Node         { return r.nodes }
func (r *fakeDataPlane) ExternalAddresses() []netip.Addr { return r.addresses }
func (r *fakeDataPlane) StartPod(_ context.Context, pod candidate.Pod) (candidate.Pod, error) {
	return r.pod, r.record("StartPod", pod)
}
func (r *fakeDataPlane) LendPod(_ context.Context, node string, ports []candidate.PodPort) (candidate.Pod, error) {
	return r.pod, r.record("LendPod", node, ports)
}
func (r *fakeDataPlane) SetReady(_ context.Context, pod candidate.PodName, ready bool) error {
	return r.record("SetReady", pod, ready)
}
func (r *fakeDataPlane) AnswerReadiness(_ context.Context, pod candidate.PodName, ready bool) error {
	return r.record("AnswerReadiness", pod, ready)
}
func (r *fakeDataPlane) Environment(_ context.Context, pod candidate.PodName) ([]string, error) {
	return r.env, r.record("Environment", pod)
}
func (r *fakeDataPlane) Terminate(_ context.Context, pod candidate.PodName) error {
	return r.record("Terminate", pod)
}
func (r *fakeDataPlane) Kill(_ context.Context, pod candidate.PodName) error {
	return r.record("Kill", pod)
}
func (r *fakeDataPlane) Remove(_ context.Context, pod candidate.PodName) error {
	return r.record("Remove", pod)
}
func (r *fakeDataPlane) Send(_ context.Context, probes []candidate.Probe) ([][]candidate.Outcome, error) {
	return r.outcomes, r.record("Send", probes)
}
func (r *fakeDataPlane) Resolve(_ context.Context, questions []candidate.Question) ([]candidate.Resolution, error) {
	return r.resolutions, r.record("Resolve", questions)
}
func (r *fakeDataPlane) Pass(ctx context.Context, d time.Duration) error {
	if r.passSignals != nil {
		r.passSignals <- struct{}{}
		<-ctx.Done()
		r.passSignals <- struct{}{}
		return ctx.Err()
	}
	return r.record("Pass", d)
}
func (r *fakeDataPlane) Diagnose(_ context.Context, to netip.AddrPort) (string, error) {
	return r.text, r.record("Diagnose", to)
}
func (r *fakeDataPlane) AddNode(_ context.Context, node candidate.Node, proxy candidate.ProxyConfiguration) (candidate.Node, error) {
	return r.node, r.record("AddNode", node, proxy)
}
func (r *fakeDataPlane) StartProxy(_ context.Context, node string, proxy candidate.ProxyConfiguration) error {
	return r.record("StartProxy", node, proxy)
}
func (r *fakeDataPlane) StopControllers(context.Context) error  { return r.record("StopControllers") }
func (r *fakeDataPlane) StartControllers(context.Context) error { return r.record("StartControllers") }
func (r *fakeDataPlane) StopProxy(_ context.Context, node string) error {
	return r.record("StopProxy", node)
}
func (r *fakeDataPlane) ProxyState(_ context.Context, node string) (candidate.ProxyState, error) {
	return r.state, r.record("ProxyState", node)
}
func (r *fakeDataPlane) Interfere(_ context.Context, node string, what candidate.Interference) error {
	return r.record("Interfere", node, what)
}

// populatedValue returns a T whose fields are all distinct and non-zero, so that a test notices a field that is lost in transit.
func populatedValue[T any](t *testing.T, seed string) T {
	t.Helper()
	var v T
	serial := 0
	fillWithDistinctValues(t, reflect.ValueOf(&v).Elem(), seed, &serial)
	return v
}

func fillWithDistinctValues(t *testing.T, v reflect.Value, seed string, serial *int) {
	t.Helper()
	*serial++
	switch v.Interface().(type) {
	case netip.Addr:
		v.Set(reflect.ValueOf(netip.AddrFrom4([4]byte{10, byte(len(seed)), 0, byte(*serial)})))
		return
	case netip.AddrPort:
		v.Set(reflect.ValueOf(netip.MustParseAddrPort(fmt.Sprintf("[fd00::%x]:%d", *serial, *serial))))
		return
	case resource.Quantity:
		v.Set(reflect.ValueOf(resource.MustParse(fmt.Sprint(*serial, "m"))))
		return
	case time.Time:
		v.Set(reflect.ValueOf(time.Unix(int64(*serial), 5).UTC()))
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for _, field := range v.Fields() {
			fillWithDistinctValues(t, field, seed, serial)
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillWithDistinctValues(t, v.Elem(), seed, serial)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		for i := range v.Len() {
			fillWithDistinctValues(t, v.Index(i), seed, serial)
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fillWithDistinctValues(t, key, seed, serial)
		fillWithDistinctValues(t, value, seed, serial)
		v.SetMapIndex(key, value)
	case reflect.String:
		v.SetString(fmt.Sprintf("%s-%d", seed, *serial))
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int64:
		v.SetInt(int64(*serial))
	default:
		t.Fatalf("no value for a field of type %s", v.Type())
	}
}

func serveAndDial(t *testing.T, s *candidateStub) *Client {
	t.Helper()
	server, err := Serve(s, nil, func(json.RawMessage) {})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	client, err := Dial(server.URL())
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func leaseRemoteDataPlane(t *testing.T, s *candidateStub) nodeOwningDataPlane {
	t.Helper()
	plane, err := serveAndDial(t, s).DataPlane(t.Context(), candidate.DataPlaneRequest{})
	if err != nil {
		t.Fatal(err)
	}
	return plane.(nodeOwningDataPlane)
}

type nodeOwningDataPlane interface {
	candidate.DataPlane
	candidate.NodeOwner
}

// methodCase is a test case for one data plane method: the call that the server must see, and the results that the client must get.
type methodCase struct {
	call    recordedCall
	do      func(context.Context, nodeOwningDataPlane) (any, error)
	results func(*fakeDataPlane) any // nil if the method returns only an error
}

func methodCases(t *testing.T) map[string]methodCase {
	pod, name := populatedValue[candidate.Pod](t, "pod"), populatedValue[candidate.PodName](t, "name")
	probes, to := populatedValue[[]candidate.Probe](t, "probe"), netip.MustParseAddrPort("[fd00::7]:80")
	questions := populatedValue[[]candidate.Question](t, "question")
	node, proxy := populatedValue[candidate.Node](t, "node"), populatedValue[candidate.ProxyConfiguration](t, "proxy")
	type plane = nodeOwningDataPlane
	return map[string]methodCase{
		"StartPod": {
			recordedCall{"StartPod", []any{pod}}, func(ctx context.Context, p plane) (any, error) { return p.StartPod(ctx, pod) },
			func(r *fakeDataPlane) any { return r.pod },
		},
		"LendPod": {
			recordedCall{"LendPod", []any{node.Name, pod.Ports}}, func(ctx context.Context, p plane) (any, error) { return p.LendPod(ctx, node.Name, pod.Ports) },
			func(r *fakeDataPlane) any { return r.pod },
		},
		"SetReady": {
			recordedCall{"SetReady", []any{name, true}}, func(ctx context.Context, p plane) (any, error) { return nil, p.SetReady(ctx, name, true) }, nil,
		},
		"SetReady to false": {
			recordedCall{"SetReady", []any{name, false}}, func(ctx context.Context, p plane) (any, error) { return nil, p.SetReady(ctx, name, false) }, nil,
		},
		"AnswerReadiness": {
			recordedCall{"AnswerReadiness", []any{name, true}}, func(ctx context.Context, p plane) (any, error) { return nil, p.AnswerReadiness(ctx, name, true) }, nil,
		},
		"Environment": {
			recordedCall{"Environment", []any{name}}, func(ctx context.Context, p plane) (any, error) { return p.Environment(ctx, name) },
			func(r *fakeDataPlane) any { return r.env },
		},
		"Terminate": {recordedCall{"Terminate", []any{name}}, func(ctx context.Context, p plane) (any, error) { return nil, p.Terminate(ctx, name) }, nil},
		"Kill":      {recordedCall{"Kill", []any{name}}, func(ctx context.Context, p plane) (any, error) { return nil, p.Kill(ctx, name) }, nil},
		"Remove":    {recordedCall{"Remove", []any{name}}, func(ctx context.Context, p plane) (any, error) { return nil, p.Remove(ctx, name) }, nil},
		"Send": {
			recordedCall{"Send", []any{probes}}, func(ctx context.Context, p plane) (any, error) { return p.Send(ctx, probes) },
			func(r *fakeDataPlane) any { return r.outcomes },
		},
		"Resolve": {
			recordedCall{"Resolve", []any{questions}}, func(ctx context.Context, p plane) (any, error) { return p.Resolve(ctx, questions) },
			func(r *fakeDataPlane) any { return r.resolutions },
		},
		"Pass": {recordedCall{"Pass", []any{time.Hour + 1}}, func(ctx context.Context, p plane) (any, error) { return nil, p.Pass(ctx, time.Hour+1) }, nil},
		"Diagnose": {
			recordedCall{"Diagnose", []any{to}}, func(ctx context.Context, p plane) (any, error) { return p.Diagnose(ctx, to) },
			func(r *fakeDataPlane) any { return r.text },
		},
		"AddNode": {
			recordedCall{"AddNode", []any{node, proxy}}, func(ctx context.Context, p plane) (any, error) { return p.AddNode(ctx, node, proxy) },
			func(r *fakeDataPlane) any { return r.node },
		},
		"StartProxy": {
			recordedCall{"StartProxy", []any{"n", proxy}}, func(ctx context.Context, p plane) (any, error) { return nil, p.StartProxy(ctx, "n", proxy) }, nil,
		},
		"StopControllers": {
			recordedCall{"StopControllers", nil}, func(ctx context.Context, p plane) (any, error) {
				return nil, p.(candidate.ControllerOwner).StopControllers(ctx)
			}, nil,
		},
		"StartControllers": {
			recordedCall{"StartControllers", nil}, func(ctx context.Context, p plane) (any, error) {
				return nil, p.(candidate.ControllerOwner).StartControllers(ctx)
			}, nil,
		},
		"StopProxy": {recordedCall{"StopProxy", []any{"n"}}, func(ctx context.Context, p plane) (any, error) { return nil, p.StopProxy(ctx, "n") }, nil},
		"ProxyState": {
			recordedCall{"ProxyState", []any{"n"}}, func(ctx context.Context, p plane) (any, error) { return p.ProxyState(ctx, "n") },
			func(r *fakeDataPlane) any { return r.state },
		},
		"Interfere": {
			recordedCall{"Interfere", []any{"n", candidate.FlushRules}},
			func(ctx context.Context, p plane) (any, error) {
				return nil, p.Interfere(ctx, "n", candidate.FlushRules)
			}, nil,
		},
	}
}

func TestEachMethodOfADataPlaneIsCarried(t *testing.T) {
	methods := methodCases(t)
	carried := map[string]bool{"Nodes": true, "ExternalAddresses": true} // these methods make no remote call: the lease response carries their values
	for _, m := range methods {
		carried[m.call.method] = true
	}
	whole, base := reflect.TypeFor[nodeOwningDataPlane](), reflect.TypeFor[candidate.ControlPlane]()
	for method := range whole.Methods() {
		name := method.Name
		if _, inherited := base.MethodByName(name); !inherited && !carried[name] {
			t.Errorf("%s is not tried here", name)
		}
	}
	for name, m := range methods {
		t.Run(name, func(t *testing.T) {
			r := &fakeDataPlane{
				pod: populatedValue[candidate.Pod](t, "started"), outcomes: populatedValue[[][]candidate.Outcome](t, "outcome"), resolutions: populatedValue[[]candidate.Resolution](t, "said"),
				text: "what the nodes know\nof it", env: []string{"A=1", "B=two\nlines"},
				node: populatedValue[candidate.Node](t, "added"), state: populatedValue[candidate.ProxyState](t, "state"),
			}
			plane := leaseRemoteDataPlane(t, &candidateStub{stub: &stub{}, plane: r})
			got, err := m.do(t.Context(), plane)
			if err != nil {
				t.Fatal(err)
			}
			if len(r.calls) != 1 || !reflect.DeepEqual(r.calls[0], m.call) {
				t.Errorf("arrived as\n%+v, want\n%+v", r.calls, m.call)
			}
			if m.results != nil && !reflect.DeepEqual(got, m.results(r)) {
				t.Errorf("the result came back as\n%+v, want\n%+v", got, m.results(r))
			}

			r.fail = errors.New("no memory")
			got, err = m.do(t.Context(), plane)
			if err == nil || err.Error() != "no memory" || candidate.IsUnavailable(err) {
				t.Errorf("a broken environment came back as %v", err)
			}
			if got != nil && !reflect.ValueOf(got).IsZero() {
				t.Errorf("a result came back beside an error: %+v", got)
			}
			r.fail = fmt.Errorf("node n: %w", candidate.Unavailable("no such kernel"))
			if _, err = m.do(t.Context(), plane); !candidate.IsUnavailable(err) || err.Error() != "node n: no such kernel" {
				t.Errorf("unavailable came back as %v", err)
			}
		})
	}
}

func TestLeaseOfADataPlaneIsCarried(t *testing.T) {
	r := &fakeDataPlane{nodes: populatedValue[[]candidate.Node](t, "node"), addresses: []netip.Addr{netip.MustParseAddr("203.0.113.1"), netip.MustParseAddr("2001:db8::1")}}
	r.stubPlane = stubPlane{&stub{released: make(chan string, 1)}, candidate.Request{
		NodePorts: "the data plane", ServiceCIDRs: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24"), netip.MustParsePrefix("fd00::/112")},
	}}
	s := &candidateStub{stub: &stub{}, plane: r}
	client := serveAndDial(t, s)
	plane, err := client.DataPlane(t.Context(), candidate.DataPlaneRequest{DualStack: true})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := client.DataPlane(t.Context(), candidate.DataPlaneRequest{}); err != nil || !slices.Equal(s.dualStack, []bool{true, false}) {
		t.Errorf("the requests arrived as dual stack %v, %v", s.dualStack, err)
	}
	if !reflect.DeepEqual(plane.Nodes(), r.nodes) {
		t.Errorf("the nodes arrived as %+v, want %+v", plane.Nodes(), r.nodes)
	}
	if !slices.Equal(plane.ExternalAddresses(), r.addresses) {
		t.Errorf("the external addresses arrived as %v", plane.ExternalAddresses())
	}
	if first, last := plane.NodePorts(); first != 1 || last != 2 || plane.Access().Token != "t" || !slices.Equal(plane.ServiceCIDRs(), r.ServiceCIDRs()) {
		t.Errorf("the control plane of the data plane arrived as %+v", plane)
	}
	if err := plane.(candidate.ServerOwner).Restart(t.Context()); err == nil || err.Error() != "does not restart" {
		t.Errorf("restart: %v", err)
	}
	plane.Release()
	if got := <-r.stubPlane.stub.released; got != "the data plane" {
		t.Errorf("released %q", got)
	}
	plane.Release() // a second Release does nothing
	if err := plane.Kill(t.Context(), candidate.PodName{Name: "p"}); err == nil || candidate.IsUnavailable(err) || len(r.calls) > 0 {
		t.Errorf("a method of a lease that was given back: %v, arrived as %+v", err, r.calls)
	}
	if len(r.stubPlane.stub.released) > 0 {
		t.Error("released twice")
	}
}

func TestDataPlaneThatCannotBeLeased(t *testing.T) {
	s := &candidateStub{stub: &stub{fail: candidate.Unavailable("no network namespaces")}}
	client := serveAndDial(t, s)
	if p, err := client.DataPlane(t.Context(), candidate.DataPlaneRequest{}); p != nil || !candidate.IsUnavailable(err) || err.Error() != "no network namespaces" {
		t.Errorf("unavailable arrived as %v, %v", p, err)
	}
	s.fail = errors.New("no memory")
	if p, err := client.DataPlane(t.Context(), candidate.DataPlaneRequest{}); p != nil || err == nil || candidate.IsUnavailable(err) || err.Error() != "no memory" {
		t.Errorf("a broken environment arrived as %v, %v", p, err)
	}
}

func TestControlPlaneHasNoMethodsOfADataPlane(t *testing.T) {
	client := serveAndDial(t, &candidateStub{stub: &stub{released: make(chan string, 1)}})
	cp, err := client.ControlPlane(t.Context(), candidate.Request{})
	if err != nil {
		t.Fatal(err)
	}
	d := &dataPlane{*cp.(*leased)}
	if err := d.Pass(t.Context(), time.Second); err == nil || !strings.Contains(err.Error(), "404") {
		t.Errorf("got %v", err)
	}
}

func TestCallEndsWithItsContext(t *testing.T) {
	r := &fakeDataPlane{passSignals: make(chan struct{})}
	plane := leaseRemoteDataPlane(t, &candidateStub{stub: &stub{}, plane: r})
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- plane.Pass(ctx, time.Hour) }()
	<-r.passSignals
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	<-r.passSignals // the cancellation must reach the server's data plane too
}

// If a check times out, the error must say so, and not blame the process that serves the candidate.
func TestCallEndsWithTheCauseOfItsContext(t *testing.T) {
	r := &fakeDataPlane{passSignals: make(chan struct{})}
	plane := leaseRemoteDataPlane(t, &candidateStub{stub: &stub{}, plane: r})
	late := errors.New("the check has timed out")
	ctx, cancel := context.WithCancelCause(t.Context())
	ended := make(chan error)
	go func() { ended <- plane.Pass(ctx, time.Hour) }()
	<-r.passSignals
	cancel(late)
	if err := <-ended; !errors.Is(err, late) || strings.Contains(err.Error(), "is not responding") {
		t.Errorf("got %v", err)
	}
	<-r.passSignals
}
