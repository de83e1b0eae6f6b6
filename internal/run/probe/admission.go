// Package probe finds out, before the checks run, how a cluster's admission control, proxy and network behave.
package probe

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/control"
	"github.com/service-conformance/conformance/internal/check/transport"
	"github.com/service-conformance/conformance/internal/check/workspace"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/util/insist"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// servicePerFeature returns Services for probing admission control: first a basic Service, and then one for each of several optional features.
func servicePerFeature() []serviceWithFeature {
	return []serviceWithFeature{
		{"", check.Service("trial")},
		{spec.FeatureExternalIPs, check.Service("trial", check.With(func(s *corev1.Service) { s.Spec.ExternalIPs = []string{control.UnassignedIPv4.String()} }))},
		{spec.FeatureNodePort, check.Service("trial", check.OfType(corev1.ServiceTypeNodePort))},
		{spec.FeatureLoadBalancer, check.Service("trial", check.OfType(corev1.ServiceTypeLoadBalancer))},
		{spec.FeatureExternalName, check.Service("trial", check.With(func(s *corev1.Service) {
			s.Spec.Type, s.Spec.ExternalName = corev1.ServiceTypeExternalName, "example.com"
		}))},
		{spec.FeatureHeadlessService, check.Service("trial", check.Headless())},
		{spec.FeatureSessionAffinity, check.Service("trial", check.With(func(s *corev1.Service) { s.Spec.SessionAffinity = corev1.ServiceAffinityClientIP }))},
	}
}

type serviceWithFeature struct {
	feature string
	service *corev1.Service
}

// Admission finds out what admission control does to Services, with dry runs in a temporary namespace. Call it before a run. An API
// server that wrongly adds metadata looks the same as admission control, so the run prints what was found.
//
// The result accepted lists the optional features that were tried and that the API server accepts.
func Admission(ctx context.Context, c candidate.Candidate, traffic bool) (found *environment.Admission, accepted []string, err error) {
	what := c.Describe()
	var lease candidate.ControlPlane
	if traffic { // reuse the environment that the run needs anyway
		lease, err = c.DataPlane(ctx, candidate.DataPlaneRequest{})
	} else {
		lease, err = c.ControlPlane(ctx, candidate.Request{})
	}
	if err != nil {
		return nil, nil, err
	}
	defer lease.Release()
	err = workspace.Temporarily(ctx, lease, &what, "admission", func(w *workspace.Workspace) error {
		found, accepted, err = probeAdmission(ctx, w, &what)
		return err
	})
	return found, accepted, err
}

func probeAdmission(ctx context.Context, w *workspace.Workspace, what *candidate.Description) (found *environment.Admission, accepted []string, _ error) {
	found = &environment.Admission{}
	if what.Admission != nil { // keep the restrictions that are already known
		found.Restrictions = maps.Clone(what.Admission.Restrictions)
	}
	for _, t := range servicePerFeature() {
		a, err := createAsDryRun(ctx, w, t.service)
		switch {
		case err != nil:
			return nil, nil, err
		case a.Service != nil:
			if t.feature != "" {
				accepted = append(accepted, t.feature)
			} else {
				found.Warnings = a.Warnings
			}
			// The API server's own defaults, such as sessionAffinity, are listed in the client's managedFields entry. So a loadBalancerClass
			// that is not listed there was added by admission control, not by the API server under test.
			owns := func(field string) bool { return bytes.Contains(a.Body, []byte("f:"+field)) }
			if class := a.Service.Spec.LoadBalancerClass; class != nil && owns("sessionAffinity") && !owns("loadBalancerClass") {
				found.Restrict(environment.DefaultClass, *class)
			}
			found.Labels = withAddedKeys(found.Labels, a.Service.Labels, t.service.Labels)
			found.Annotations = withAddedKeys(found.Annotations, a.Service.Annotations, t.service.Annotations)
			if t.service.Spec.Type != corev1.ServiceTypeLoadBalancer { // on a LoadBalancer Service, finalizers may come from the provider instead
				found.Finalizers = sortedUnion(found.Finalizers, a.Service.Finalizers)
			}
		case t.feature == "":
			return nil, nil, fmt.Errorf("a basic Service was rejected: %s", a)
		case a.Status != nil && (transport.RefusedByPlugin(a.Code, a.Status) || transport.RefusedByPolicy(a.Status.Message)):
			if found.Refused == nil {
				found.Refused = map[string]string{}
			}
			found.Refused[t.feature] = a.Status.Message
		}
	}
	if what.Preexisting && what.Has(spec.DataPlane) && slices.Contains(accepted, spec.FeatureLoadBalancer) {
		findOverwrittenStatus(ctx, w, found)
	}
	if len(found.Lines()) == 0 {
		return nil, accepted, nil
	}
	return found, accepted, nil
}

func withAddedKeys(known []string, stored, sent map[string]string) []string {
	var added []string
	for key := range maps.Keys(stored) {
		if _, ours := sent[key]; !ours {
			added = append(added, key)
		}
	}
	return sortedUnion(known, added)
}

func sortedUnion(a, b []string) []string {
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}

// findOverwrittenStatus detects a controller that overwrites the status of LoadBalancer Services of any class, as the one in k3s does. It
// writes the status of a Service whose class nothing implements, adds an EndpointSlice, and watches whether the status changes.
func findOverwrittenStatus(ctx context.Context, w *workspace.Workspace, found *environment.Admission) {
	const reaction = 3 * time.Second // how long to watch; a control catches a slower controller during the checks
	services, svc := w.Client.CoreV1().Services(w.Namespace()), check.Service("status", check.OfType(corev1.ServiceTypeLoadBalancer))
	svc.Spec.Selector, svc.Spec.LoadBalancerClass, svc.Spec.AllocateLoadBalancerNodePorts = nil, new(check.NoLoadBalancerClass), new(false)
	svc, err := insist.Create(ctx, services, svc)
	if err == nil {
		svc, err = services.Patch(ctx, svc.Name, types.MergePatchType,
			[]byte(`{"status":{"loadBalancer":{"ingress":[{"hostname":"probe.invalid"}]}}}`), metav1.PatchOptions{}, "status")
	}
	if err == nil {
		_, err = insist.Create(ctx, w.Client.DiscoveryV1().EndpointSlices(w.Namespace()), testobjects.EndpointSlice(svc.Name, svc, w.PrimaryFamily()))
	}
	if err != nil {
		return // ignore the error here: the checks will run into it and report it
	}
	_ = wait.PollUntilContextTimeout(ctx, transport.RetryPause, reaction, false, func(ctx context.Context) (bool, error) {
		now, err := services.Get(ctx, svc.Name, metav1.GetOptions{})
		if err == nil && now.ResourceVersion != svc.ResourceVersion && !reflect.DeepEqual(now.Status.LoadBalancer, svc.Status.LoadBalancer) {
			found.Restrict(environment.OverwrittenStatus,
				fmt.Sprintf("status.loadBalancer became %s when an EndpointSlice was added", transport.MustJSON(now.Status.LoadBalancer)))
		}
		return found.Restricts(environment.OverwrittenStatus), err
	})
}

// createAsDryRun returns the response to a create that stores nothing. The error is set only if there is no response.
func createAsDryRun(ctx context.Context, w *workspace.Workspace, svc *corev1.Service) (check.Response, error) {
	svc.APIVersion, svc.Kind = "v1", "Service"
	result := w.Client.CoreV1().RESTClient().Post().Namespace(w.Namespace()).Resource("services").Param("dryRun", metav1.DryRunAll).
		SetHeader("Content-Type", "application/json").SetHeader("Accept", "application/json").Body(transport.MustJSON(svc)).Do(ctx)
	a := check.Response{Request: "a dry run of its creation"}
	result.StatusCode(&a.Code)
	for _, warning := range result.Warnings() {
		a.Warnings = append(a.Warnings, warning.Text)
	}
	if refusal, ok := errors.AsType[*apierrors.StatusError](result.Error()); ok {
		a.Status = &refusal.ErrStatus
		return a, nil
	}
	body, err := result.Raw()
	if err != nil {
		return a, err
	}
	a.Body = body
	return a, json.Unmarshal(body, &a.Service)
}
