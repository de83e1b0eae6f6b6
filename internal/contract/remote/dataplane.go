package remote

import (
	"context"
	"encoding/json"
	"net/http"
	"net/netip"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
)

// callArguments is the request body of a remote DataPlane call. Its fields cover the parameters of all methods.
type callArguments struct {
	Pod       candidate.Pod                `json:"pod,omitzero"`
	Name      candidate.PodName            `json:"name,omitzero"`
	Ready     bool                         `json:"ready,omitempty"`
	Probes    []candidate.Probe            `json:"probes,omitempty"`
	Questions []candidate.Question         `json:"questions,omitempty"`
	Pass      time.Duration                `json:"pass,omitempty"`
	To        netip.AddrPort               `json:"to,omitzero"`
	Node      candidate.Node               `json:"node,omitzero"`
	Proxy     candidate.ProxyConfiguration `json:"proxy,omitzero"`
	What      candidate.Interference       `json:"what,omitempty"`
}

// callResults is the response body of a remote DataPlane call. Its fields cover the return values of all methods.
type callResults struct {
	Pod         candidate.Pod          `json:"pod,omitzero"`
	Outcomes    [][]candidate.Outcome  `json:"outcomes,omitempty"`
	Resolutions []candidate.Resolution `json:"resolutions,omitempty"`
	Text        string                 `json:"text,omitempty"`
	Environment []string               `json:"environment,omitempty"`
	Node        candidate.Node         `json:"node,omitzero"`
	State       candidate.ProxyState   `json:"state,omitzero"`
	failure
}

// dataPlaneHandlers maps the last segment of a URL path to the handler of that DataPlane method.
var dataPlaneHandlers = map[string]func(context.Context, candidate.DataPlane, *callArguments, *callResults) error{
	"start-pod": func(ctx context.Context, p candidate.DataPlane, a *callArguments, r *callResults) (err error) {
		r.Pod, err = p.StartPod(ctx, a.Pod)
		return err
	},
	"lend-pod": func(ctx context.Context, p candidate.DataPlane, a *callArguments, r *callResults) (err error) {
		r.Pod, err = p.LendPod(ctx, a.Node.Name, a.Pod.Ports)
		return err
	},
	"set-ready": func(ctx context.Context, p candidate.DataPlane, a *callArguments, _ *callResults) error {
		return p.SetReady(ctx, a.Name, a.Ready)
	},
	"answer-readiness": func(ctx context.Context, p candidate.DataPlane, a *callArguments, _ *callResults) error {
		return p.AnswerReadiness(ctx, a.Name, a.Ready)
	},
	"environment": func(ctx context.Context, p candidate.DataPlane, a *callArguments, r *callResults) (err error) {
		r.Environment, err = p.Environment(ctx, a.Name)
		return err
	},
	"terminate": func(ctx context.Context, p candidate.DataPlane, a *callArguments, _ *callResults) error {
		return p.Terminate(ctx, a.Name)
	},
	"kill": func(ctx context.Context, p candidate.DataPlane, a *callArguments, _ *callResults) error {
		return p.Kill(ctx, a.Name)
	},
	"remove": func(ctx context.Context, p candidate.DataPlane, a *callArguments, _ *callResults) error {
		return p.Remove(ctx, a.Name)
	},
	"send": func(ctx context.Context, p candidate.DataPlane, a *callArguments, r *callResults) (err error) {
		r.Outcomes, err = p.Send(ctx, a.Probes)
		return err
	},
	"resolve": func(ctx context.Context, p candidate.DataPlane, a *callArguments, r *callResults) (err error) {
		r.Resolutions, err = p.Resolve(ctx, a.Questions)
		return err
	},
	"pass": func(ctx context.Context, p candidate.DataPlane, a *callArguments, _ *callResults) error {
		return p.Pass(ctx, a.Pass)
	},
	"diagnose": func(ctx context.Context, p candidate.DataPlane, a *callArguments, r *callResults) (err error) {
		r.Text, err = p.Diagnose(ctx, a.To)
		return err
	},
	"add-node": nodeOwnerHandler(func(ctx context.Context, o candidate.NodeOwner, a *callArguments, r *callResults) (err error) {
		r.Node, err = o.AddNode(ctx, a.Node, a.Proxy)
		return err
	}),
	"start-proxy": nodeOwnerHandler(func(ctx context.Context, o candidate.NodeOwner, a *callArguments, _ *callResults) error {
		return o.StartProxy(ctx, a.Node.Name, a.Proxy)
	}),
	"stop-proxy": nodeOwnerHandler(func(ctx context.Context, o candidate.NodeOwner, a *callArguments, _ *callResults) error {
		return o.StopProxy(ctx, a.Node.Name)
	}),
	"proxy-state": nodeOwnerHandler(func(ctx context.Context, o candidate.NodeOwner, a *callArguments, r *callResults) (err error) {
		r.State, err = o.ProxyState(ctx, a.Node.Name)
		return err
	}),
	"stop-controllers":  controllerOwnerHandler(func(ctx context.Context, o candidate.ControllerOwner) error { return o.StopControllers(ctx) }),
	"start-controllers": controllerOwnerHandler(func(ctx context.Context, o candidate.ControllerOwner) error { return o.StartControllers(ctx) }),
	"interfere": nodeOwnerHandler(func(ctx context.Context, o candidate.NodeOwner, a *callArguments, _ *callResults) error {
		return o.Interfere(ctx, a.Node.Name, a.What)
	}),
}

func nodeOwnerHandler(call func(context.Context, candidate.NodeOwner, *callArguments, *callResults) error) func(context.Context, candidate.DataPlane, *callArguments, *callResults) error {
	return func(ctx context.Context, p candidate.DataPlane, a *callArguments, r *callResults) error {
		o, err := candidate.OwnNodes(p)
		if err != nil {
			return err
		}
		return call(ctx, o, a, r)
	}
}

func controllerOwnerHandler(call func(context.Context, candidate.ControllerOwner) error) func(context.Context, candidate.DataPlane, *callArguments, *callResults) error {
	return func(ctx context.Context, p candidate.DataPlane, _ *callArguments, _ *callResults) error {
		o, err := candidate.OwnControllers(p)
		if err != nil {
			return err
		}
		return call(ctx, o)
	}
}

func (s *Server) serveDataPlane(w http.ResponseWriter, r *http.Request) {
	plane, ok := s.take(r.PathValue("id"), false).(candidate.DataPlane)
	method := dataPlaneHandlers[r.PathValue("method")]
	if !ok || method == nil {
		http.Error(w, "no such lease or method", http.StatusNotFound)
		return
	}
	var in callArguments
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	var out callResults
	if err := method(r.Context(), plane, &in, &out); err != nil {
		out = callResults{failure: failureOf(err)}
	}
	answer(w, out)
}

// dataPlane implements candidate.DataPlane by forwarding each call over HTTP to the process that runs the candidate.
type dataPlane struct{ leased }

var _ candidate.DataPlane = (*dataPlane)(nil)

// DataPlane implements candidate.Candidate.
func (c *Client) DataPlane(ctx context.Context, request candidate.DataPlaneRequest) (candidate.DataPlane, error) {
	d := &dataPlane{leased{client: c}}
	if err := d.take(ctx, "/dataplanes", request); err != nil {
		return nil, err
	}
	return d, nil
}

func (d *dataPlane) Nodes() []candidate.Node         { return d.leaseAnswer.Nodes }
func (d *dataPlane) ExternalAddresses() []netip.Addr { return d.leaseAnswer.ExternalAddresses }

func (d *dataPlane) callMethod(ctx context.Context, method string, in callArguments) (callResults, error) {
	var out callResults
	if err := d.client.call(ctx, http.MethodPost, "/leases/"+d.ID+"/"+method, in, &out); err != nil {
		return callResults{}, err
	}
	return out, out.err()
}

func (d *dataPlane) StartPod(ctx context.Context, pod candidate.Pod) (candidate.Pod, error) {
	r, err := d.callMethod(ctx, "start-pod", callArguments{Pod: pod})
	return r.Pod, err
}

func (d *dataPlane) LendPod(ctx context.Context, node string, ports []candidate.PodPort) (candidate.Pod, error) {
	r, err := d.callMethod(ctx, "lend-pod", callArguments{Node: candidate.Node{Name: node}, Pod: candidate.Pod{Ports: ports}})
	return r.Pod, err
}

func (d *dataPlane) SetReady(ctx context.Context, pod candidate.PodName, ready bool) error {
	_, err := d.callMethod(ctx, "set-ready", callArguments{Name: pod, Ready: ready})
	return err
}

func (d *dataPlane) AnswerReadiness(ctx context.Context, pod candidate.PodName, ready bool) error {
	_, err := d.callMethod(ctx, "answer-readiness", callArguments{Name: pod, Ready: ready})
	return err
}

func (d *dataPlane) Environment(ctx context.Context, pod candidate.PodName) ([]string, error) {
	r, err := d.callMethod(ctx, "environment", callArguments{Name: pod})
	return r.Environment, err
}

func (d *dataPlane) Terminate(ctx context.Context, pod candidate.PodName) error {
	_, err := d.callMethod(ctx, "terminate", callArguments{Name: pod})
	return err
}

func (d *dataPlane) Kill(ctx context.Context, pod candidate.PodName) error {
	_, err := d.callMethod(ctx, "kill", callArguments{Name: pod})
	return err
}

func (d *dataPlane) Remove(ctx context.Context, pod candidate.PodName) error {
	_, err := d.callMethod(ctx, "remove", callArguments{Name: pod})
	return err
}

func (d *dataPlane) Send(ctx context.Context, probes []candidate.Probe) ([][]candidate.Outcome, error) {
	r, err := d.callMethod(ctx, "send", callArguments{Probes: probes})
	return r.Outcomes, err
}

func (d *dataPlane) Resolve(ctx context.Context, questions []candidate.Question) ([]candidate.Resolution, error) {
	r, err := d.callMethod(ctx, "resolve", callArguments{Questions: questions})
	return r.Resolutions, err
}

func (d *dataPlane) Pass(ctx context.Context, t time.Duration) error {
	_, err := d.callMethod(ctx, "pass", callArguments{Pass: t})
	return err
}

func (d *dataPlane) Diagnose(ctx context.Context, to netip.AddrPort) (string, error) {
	r, err := d.callMethod(ctx, "diagnose", callArguments{To: to})
	return r.Text, err
}

func (d *dataPlane) AddNode(ctx context.Context, node candidate.Node, proxy candidate.ProxyConfiguration) (candidate.Node, error) {
	r, err := d.callMethod(ctx, "add-node", callArguments{Node: node, Proxy: proxy})
	return r.Node, err
}

func (d *dataPlane) StartProxy(ctx context.Context, node string, proxy candidate.ProxyConfiguration) error {
	_, err := d.callMethod(ctx, "start-proxy", callArguments{Node: candidate.Node{Name: node}, Proxy: proxy})
	return err
}

func (d *dataPlane) StopProxy(ctx context.Context, node string) error {
	_, err := d.callMethod(ctx, "stop-proxy", callArguments{Node: candidate.Node{Name: node}})
	return err
}

func (d *dataPlane) ProxyState(ctx context.Context, node string) (candidate.ProxyState, error) {
	r, err := d.callMethod(ctx, "proxy-state", callArguments{Node: candidate.Node{Name: node}})
	return r.State, err
}

func (d *dataPlane) StopControllers(ctx context.Context) error {
	_, err := d.callMethod(ctx, "stop-controllers", callArguments{})
	return err
}

func (d *dataPlane) StartControllers(ctx context.Context) error {
	_, err := d.callMethod(ctx, "start-controllers", callArguments{})
	return err
}

func (d *dataPlane) Interfere(ctx context.Context, node string, what candidate.Interference) error {
	_, err := d.callMethod(ctx, "interfere", callArguments{Node: candidate.Node{Name: node}, What: what})
	return err
}
