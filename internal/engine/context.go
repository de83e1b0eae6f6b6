package engine

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"reflect"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/naming"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file describes probes and failed scenarios for the report.

var destinationKinds = map[scenario.To]string{
	scenario.ToClusterIP: verdict.ToClusterIP, scenario.ToNodePort: verdict.ToNodePort, scenario.ToExternal: verdict.ToExternalIP,
	scenario.ToIngress: verdict.ToLoadBalancer, scenario.ToHealth: verdict.ToHealthCheck,
}

// addScenarioDetails returns c, the report entry of this probe, with details from the scenario, such as the kind of destination and the step.
func (t *probeTrial) addScenarioDetails(c verdict.Case, index int, broken spec.ID) verdict.Case {
	if broken != spec.ProxyClientAddressKept && broken != spec.ProxyExternalLocalClientAddress {
		c.Expected.Text, c.Observed.Results = strings.Replace(c.Expected.Text, sourceIPKeptText, "", 1), slices.Clone(c.Observed.Results)
		for i := range c.Observed.Results {
			c.Observed.Results[i].Source = ""
		}
	}
	c.Destination.Kind, c.Destination.Name = destinationKinds[t.probe.To], t.scenarioObjects.ServiceName(t.probe.Service)
	c.Facts.Breaks = broken
	if t.probe.Former {
		c.Destination.Detail = "from before the last step"
	}
	c.Step = "the objects are created"
	if index > 0 { // replace the batch's step text, which also describes the batch's other scenarios
		c.Step = "the objects are changed"
	}
	return c
}

// reportContextOf returns what the report shows beside f: the objects and steps of its scenario, and the settings without which the
// scenario passes. If shrinking found no passing variant, a note lists what all findings of the same requirement have in common.
func (tb *testbed) reportContextOf(f *finding, all []finding) *verdict.Context {
	context := tb.describeScenario(f.scenarioObjects, f.scenario)
	context.Notes = append(context.Notes, f.notes...)
	all = slices.DeleteFunc(slices.Clone(all), func(g finding) bool { return g.requirement != f.requirement })
	if f.passingVariants == nil && len(all) > 1 {
		shared := tb.traits(f)
		for i := range all {
			own := tb.traits(&all[i])
			shared = slices.DeleteFunc(shared, func(trait string) bool { return !slices.Contains(own, trait) })
		}
		if len(shared) > 0 {
			context.Notes = append(context.Notes, fmt.Sprintf("all %d probes that failed like this have only this in common: %s", len(all), strings.Join(shared, ", ")))
		}
	}
	var sets [][]string
	for _, variant := range f.passingVariants {
		if lastProbe(variant) != lastProbe(f.scenario) || scenario.LosesEndpoints(f.scenario, variant) {
			continue
		}
		needs := recap.Lacking(context, tb.describeScenario(f.scenarioObjects, variant))
		if last := len(f.scenario.States) - 1; last > 0 && reflect.DeepEqual(variant.States, f.scenario.States[last:]) {
			needs = []string{"the earlier steps"}
		} else if len(variant.States) != last+1 {
			continue
		}
		sets = append(sets, needs)
	}
	context.Needs = recap.Needs(sets)
	// Shrinking did not finish, so use a note instead of Needs, which the report presents as the minimal cause.
	if f.reduction == naming.Partial && len(context.Needs) > 0 {
		context.Needs, context.Notes = nil, append(context.Notes, "it passes without "+strings.Join(context.Needs, ", or without "))
	}
	return context
}

// describeServices returns a line for each Service of the batch in States[index], with the settings that not all Services share.
func (tb *testbed) describeServices(batch []*batchMember, index int) (lines []string) {
	var services []verdict.Service
	for _, m := range batch {
		if !m.isControl && index < len(m.States) && len(m.States[index].Probes) > 0 {
			services = append(services, tb.describeScenario(m.scenarioObjects, scenario.Scenario{States: m.States[:index+1]}).Services...)
		}
	}
	for _, s := range services {
		own := slices.DeleteFunc(slices.Clone(s.Settings), func(setting string) bool {
			return len(services) > 1 && !slices.ContainsFunc(services, func(other verdict.Service) bool { return !slices.Contains(other.Settings, setting) })
		})
		lines = append(lines, strings.Join(append([]string{"Service " + s.Name}, own...), "  "))
	}
	return lines
}

// traits returns the protocol, IP family, kind of client and kind of destination of f, followed by the settings of the probed Service.
func (tb *testbed) traits(f *finding) []string {
	traits := []string{f.reportedCase.Destination.Protocol, fmt.Sprint("IPv", lastProbe(f.scenario).Family), f.reportedCase.Client.Kind + " client", f.reportedCase.Destination.Kind}
	if services := tb.describeScenario(f.scenarioObjects, f.scenario).Services; len(services) > 0 {
		traits = append(traits, services[0].Settings...)
	}
	return traits
}

// describeScenario describes the objects and steps of s for the report, with the names, addresses and ports that p assigned. It sends no request.
func (tb *testbed) describeScenario(p *scenario.Applier, s scenario.Scenario) *verdict.Context {
	log := history.Log{Traffic: true}
	log.Add(history.Nodes(tb.env.NodesAfter(s)))
	for _, pod := range tb.env.Backends {
		log.Add(history.Pod{Action: transcript.Start, Pod: pod})
	}
	did := func(step string) { log.Add(history.Action(step)) }
	p.Rehearse(s, func(object metav1.Object, removed bool) { log.Add(rehearsedWrite(object, removed)) }, did, func(index int) {
		state := &s.States[index]
		for _, v := range state.Services {
			if v.Inherits != nil && index > 0 && s.States[index-1].Service(v.ID) == nil {
				did(fmt.Sprintf("(%s requested the cluster IPs and node ports that %s had)", p.ServiceName(v.ID), p.ServiceName(*v.Inherits)))
			}
		}
		if index < len(s.States)-1 && len(state.Probes) > 0 {
			log.Add(history.Assertion{Held: true})
		}
	})
	return recap.Traffic(log.History(), nil, p.ServiceName(lastProbe(s).Service))
}

// rehearsedWrite returns an accepted request that stores or removes a Service or an EndpointSlice.
func rehearsedWrite(object metav1.Object, removed bool) *history.Request {
	resource := strings.ToLower(reflect.TypeOf(object).Elem().Name()) + "s"
	target := path.Join("/api/v1/namespaces", object.GetNamespace(), resource, object.GetName())
	r := &history.Request{Method: http.MethodDelete, Target: target, Code: http.StatusOK}
	if !removed {
		r.Method = http.MethodPut
		r.Response, _ = json.Marshal(object) // API objects always encode
	}
	return r
}
