package preflight

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/fixtures"
	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/tier/cluster"
)

// Cluster checks that a run has the permissions it needs on c, and that admission control accepts its objects. If the run sends traffic,
// Cluster also starts a test pod on each node and calls it, which tests pod admission, the image and the firewall. Closing c deletes the pods.
func Cluster(ctx context.Context, c *cluster.Cluster, traffic bool) []Finding {
	role, file := fixtures.Read("rbac.yaml"), "fixtures/rbac.yaml"
	if c.Describe().Disposable {
		role, file = slices.Concat(role, []byte("\n---\n"), fixtures.Read("rbac-disposable.yaml")), file+" and rbac-disposable.yaml"
	}
	findings := []Finding{checkPermissions(ctx, c.Client(), role, file)}
	if Err(findings) == nil {
		findings = append(findings, checkAdmission(ctx, c)...)
		if what := c.Describe(); what.Disposable && what.Has(spec.ManageServiceCIDRs) {
			findings = append(findings, checkCanAddServiceCIDRs(ctx, c.Client(), what.ServiceCIDRPool, c.ServiceCIDRs()[0].Addr().Is6(), what.Admission))
		}
	}
	if Err(findings) != nil {
		return findings
	}
	findings = append(findings, checkAPIServices(ctx, c.Client())...)
	if traffic {
		refusal := c.TryEqualSelectors(ctx, func() { findings = append(findings, checkDataPlane(ctx, c)...) })
		if what := c.Describe(); refusal != nil && what.Has(spec.DataPlane) {
			detail := "checks that create two Services with the same selector will be unknown: " + refusal.Err.Error()
			findings = append(findings, Finding{Name: admissionFinding, Severity: Warning, Detail: detail, Fix: refusal.Fix})
		}
	}
	for _, shortage := range c.Shortages(ctx) { // checked last, so that a quota controller has had time to add its ResourceQuota
		findings = append(findings, Finding{Name: capacityFinding, Severity: Warning, Detail: shortage})
	}
	return findings
}

func checkDataPlane(ctx context.Context, c *cluster.Cluster) (findings []Finding) {
	pods := Finding{Name: "test pods", Detail: "admitted, started and reachable through the API server"}
	host := Finding{Name: hostNetworkFinding, Detail: pods.Detail}
	known := c.NodesLeftOut()
	switch err := c.TryAgent(ctx, false); {
	case candidate.IsUnavailable(err):
		pods.Severity, pods.Detail = Warning, "checks that send traffic will not run: "+err.Error()
		return append(findings, pods)
	case err != nil:
		pods.Severity, pods.Detail, pods.Fix = Problem, err.Error(), "or test the API alone with --suite allocation,apischema"
		return append(findings, pods)
	}
	for _, line := range c.NodesLeftOut() {
		if !slices.Contains(known, line) {
			findings = append(findings, Finding{Name: "node not used", Severity: Warning, Detail: line})
		}
	}
	switch err := c.TryAgent(ctx, true); {
	case candidate.IsUnavailable(err):
		host.Detail = "not used, because " + err.Error()
	case err != nil:
		host.Severity, host.Detail = Warning, "checks that use it will be unknown: "+err.Error()
	}
	if c.ForwardsPorts() {
		pods.Detail += ", by port forwarding where it cannot connect to them"
	}
	if adapted := c.Adaptations(); len(adapted) > 0 {
		pods.Detail += "; to satisfy admission, " + strings.Join(adapted, ", and ")
	}
	if err := c.MissingAddress(); err != nil {
		findings = append(findings, Finding{Name: networkFinding, Severity: Warning, Detail: "some checks will be unknown, because " + err.Error()})
	}
	for _, m := range c.Describe().Misconfigurations {
		findings = append(findings, Finding{Name: "kube-proxy", Severity: Warning, Detail: fmt.Sprintf("expect %s to fail: %s", m.Requirement, m.Explanation)})
	}
	return append(append(findings, pods, host, checkNodeConnectivity(ctx, c)), checkExternalClient(ctx, c)...)
}

func checkNodeConnectivity(ctx context.Context, c *cluster.Cluster) Finding {
	switch blocked, err := c.TryPaths(ctx); {
	case err != nil:
		return Finding{Name: "paths between nodes", Severity: Warning, Detail: "not tried: " + err.Error()}
	case len(blocked) > 0:
		return Finding{Name: networkFinding, Severity: Warning, Detail: "checks will be unknown, because it blocks " + strings.Join(blocked, "; "), Fix: "allow that in the firewall"}
	}
	return Finding{Name: networkFinding, Detail: "no path between nodes was found blocked"}
}

// checkExternalClient looks for an external client, and lists the network paths that the traffic checks will skip.
func checkExternalClient(ctx context.Context, c *cluster.Cluster) []Finding {
	client := Finding{Name: "external client", Detail: "the agent of --outside"}
	switch sources, err := c.FindExternalClient(ctx); {
	case err != nil:
		client.Severity, client.Detail = Warning, fmt.Sprintf("none, because %v; the host network of another node stands in where that is sound", err)
	case len(sources) > 0:
		client.Detail = fmt.Sprintf("%s, which the nodes see at %v", c.ExternalClientName(), sources)
	}
	findings, what := []Finding{client}, c.Describe()
	for _, o := range harness.Omissions(&what) {
		findings = append(findings, Finding{Name: "left out", Detail: fmt.Sprintf("%s (%s); to test that, use %s", o.Path, o.Reason, o.TestedBy)})
	}
	return findings
}

func checkAdmission(ctx context.Context, c *cluster.Cluster) (findings []Finding) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for _, r := range c.TryObjects(ctx) {
		f := Finding{Name: admissionFinding, Severity: Warning, Detail: "checks that create " + r.Kind + " objects will be unknown: " + r.Err.Error(), Fix: r.Fix}
		if r.Kind == "Namespace" || r.Kind == "Service" {
			f.Severity, f.Detail = Problem, "the cluster refuses a "+r.Kind+": "+r.Err.Error()
		}
		findings = append(findings, f)
	}
	if len(findings) == 0 {
		return []Finding{{Name: admissionFinding, Detail: "no policy refuses a Namespace, Service, EndpointSlice or Endpoints object"}}
	}
	return findings
}

// checkPermissions asks the API server about each permission of the published ClusterRole.
func checkPermissions(ctx context.Context, client apiclient.Interface, roles []byte, file string) Finding {
	f := Finding{Name: "RBAC", Detail: "all permissions are granted"}
	needed, err := neededPermissions(roles)
	if err != nil {
		return Finding{Name: f.Name, Severity: Warning, Detail: err.Error()}
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	denied := make([]string, len(needed))
	var reviews errgroup.Group
	reviews.SetLimit(8)
	for i, a := range needed {
		reviews.Go(func() error {
			ok, err := isAllowed(ctx, client, a)
			if !ok {
				denied[i] = strings.TrimSpace(a.Verb + " " + path.Join(a.Resource, a.Subresource) + " " + a.Name)
			}
			return err
		})
	}
	if err := reviews.Wait(); err != nil {
		return Finding{Name: f.Name, Severity: Warning, Detail: "cannot review the permissions: " + err.Error()}
	}
	denied = slices.DeleteFunc(denied, func(d string) bool { return d == "" })
	if len(denied) > 0 {
		f.Severity, f.Detail, f.Fix = Warning, "not allowed to "+strings.Join(denied, ", "), "grant the ClusterRole in "+file
	}
	// Without these permissions, no check can run or clean up.
	for _, essential := range []string{"create namespaces", "delete namespaces"} {
		if slices.Contains(denied, essential) {
			f.Severity = Problem
		}
	}
	return f
}

func isAllowed(ctx context.Context, client apiclient.Interface, a authorizationv1.ResourceAttributes) (bool, error) {
	review := authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: &a}}
	body, err := json.Marshal(review)
	if err == nil {
		body, err = client.CoreV1().RESTClient().Post().AbsPath("/apis/authorization.k8s.io/v1/selfsubjectaccessreviews").
			SetHeader("Content-Type", "application/json").SetHeader("Accept", "application/json").Body(body).DoRaw(ctx)
	}
	if err == nil {
		err = json.Unmarshal(body, &review)
	}
	return review.Status.Allowed, err
}

func neededPermissions(roles []byte) (all []authorizationv1.ResourceAttributes, err error) {
	for document := range bytes.SplitSeq(roles, []byte("\n---")) {
		var role struct {
			Rules []struct{ APIGroups, Resources, ResourceNames, Verbs []string }
		}
		if err := yaml.Unmarshal(document, &role); err != nil {
			return nil, err
		}
		for _, rule := range role.Rules { // no rule in the fixtures has more than one resource
			if len(rule.Resources) == 0 { // reading /metrics is optional
				continue
			}
			a := authorizationv1.ResourceAttributes{Group: rule.APIGroups[0]}
			a.Resource, a.Subresource, _ = strings.Cut(rule.Resources[0], "/")
			if len(rule.ResourceNames) > 0 {
				a.Namespace, a.Name = metav1.NamespaceSystem, rule.ResourceNames[0]
			}
			for _, a.Verb = range rule.Verbs {
				all = append(all, a)
			}
		}
	}
	return all, nil
}
