package check

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/util/insist"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// servicePerFeature returns Services for probing admission control: first a basic Service, and then one for each of several optional features.
func servicePerFeature() []serviceWithFeature {
	return []serviceWithFeature{
		{"", Service("trial")},
		{spec.FeatureExternalIPs, Service("trial", With(func(s *corev1.Service) { s.Spec.ExternalIPs = []string{unassignedIPv4.String()} }))},
		{spec.FeatureNodePort, Service("trial", OfType(corev1.ServiceTypeNodePort))},
		{spec.FeatureLoadBalancer, Service("trial", OfType(corev1.ServiceTypeLoadBalancer))},
		{spec.FeatureExternalName, Service("trial", With(func(s *corev1.Service) {
			s.Spec.Type, s.Spec.ExternalName = corev1.ServiceTypeExternalName, "example.com"
		}))},
		{spec.FeatureHeadlessService, Service("trial", Headless())},
		{spec.FeatureSessionAffinity, Service("trial", With(func(s *corev1.Service) { s.Spec.SessionAffinity = corev1.ServiceAffinityClientIP }))},
	}
}

type serviceWithFeature struct {
	feature string
	service *corev1.Service
}

// FindAdmission finds out what admission control does to Services, with dry runs in a temporary namespace. Call it before a run. An API
// server that wrongly adds metadata looks the same as admission control, so the run prints what was found.
//
// The result accepted lists the optional features that were tried and that the API server accepts.
func FindAdmission(ctx context.Context, c candidate.Candidate, traffic bool) (found *environment.Admission, accepted []string, err error) {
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
	err = inTemporaryNamespace(ctx, lease, &what, "admission", func(cp *ControlPlane, namespace string) error {
		found, accepted, err = probeAdmission(ctx, cp, namespace, &what)
		return err
	})
	return found, accepted, err
}

// inTemporaryNamespace calls probe with a temporary namespace, which it deletes afterwards. It is for code that runs outside any check.
func inTemporaryNamespace(ctx context.Context, lease candidate.ControlPlane, what *candidate.Description, purpose string, probe func(cp *ControlPlane, namespace string) error) (err error) {
	cp, err := newControlPlane(lease, &Declaration{Name: purpose}, "", what)
	if err != nil {
		return err
	}
	name := "conformance-" + purpose + "-" + strings.ToLower(rand.Text()[:6])
	cp.spaces = []string{name}
	defer func() {
		cleaning, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanTimeout)
		defer cancel()
		if e := cp.removeNamespaces(cleaning); err == nil {
			err = e
		}
	}()
	ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{testobjects.RunLabel: purpose}}}
	lease.Access().Metadata.AddTo(ns)
	if _, err := insist.Create(ctx, cp.client.CoreV1().Namespaces(), ns); err != nil {
		return fmt.Errorf("create namespace %s: %w", name, err)
	}
	return probe(cp, name)
}

func probeAdmission(ctx context.Context, cp *ControlPlane, namespace string, what *candidate.Description) (found *environment.Admission, accepted []string, _ error) {
	found = &environment.Admission{}
	if what.Admission != nil { // keep the restrictions that are already known
		found.Restrictions = maps.Clone(what.Admission.Restrictions)
	}
	for _, t := range servicePerFeature() {
		a, err := cp.roundTrip(ctx, http.MethodPost, "/api/v1/namespaces/"+namespace+"/services", "application/json", encode(t.service), []RequestOption{DryRun()})
		switch {
		case err != nil:
			return nil, nil, err
		case a.Accepted() && a.Service != nil:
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
		case refusedByAdmission(a) || refusedByPolicy(a):
			if found.Refused == nil {
				found.Refused = map[string]string{}
			}
			found.Refused[t.feature] = a.message()
		}
	}
	if cp.usersCluster && what.Has(spec.DataPlane) && slices.Contains(accepted, spec.FeatureLoadBalancer) {
		findOverwrittenStatus(ctx, cp, namespace, found)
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

// refusedByAdmission reports whether a 403 comes from an admission plugin. A 403 from authorization names the user instead.
func refusedByAdmission(a Response) bool {
	return a.Code == http.StatusForbidden && a.Status != nil && a.Status.Reason == metav1.StatusReasonForbidden &&
		strings.Contains(a.message(), "is forbidden: ") && !strings.Contains(a.message(), `is forbidden: User "`)
}
