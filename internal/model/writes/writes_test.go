package writes

import (
	"net/http"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/spec"
)

var dualStackCluster = Cluster{Families: []corev1.IPFamily{corev1.IPv4Protocol, corev1.IPv6Protocol}, PolicyOfExternalIPs: true}

const loadBalancerSpec = `{type: LoadBalancer, loadBalancerClass: a/b, allocateLoadBalancerNodePorts: true, externalTrafficPolicy: Local, healthCheckNodePort: 31001,
  clusterIP: 10.96.3.1, clusterIPs: [10.96.3.1], ipFamilies: [IPv4], ipFamilyPolicy: SingleStack, sessionAffinity: None, internalTrafficPolicy: Cluster,
  ports: [{port: 80, targetPort: 80, protocol: TCP, nodePort: 31000}]}`

// mergePatchWrite returns the Write that results from a merge patch of the spec. The patch is given in YAML.
func mergePatchWrite(t testing.TB, old *corev1.Service, patch string) Write {
	t.Helper()
	body, err := yaml.YAMLToJSON([]byte("spec: " + patch))
	if err != nil {
		t.Fatal(err)
	}
	w, err := Request{Method: http.MethodPatch, ContentType: string(types.MergePatchType), Body: body}.Resolve(old)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func TestOneWrongFieldBreaksOneRequirement(t *testing.T) {
	const wiped = `{loadBalancerClass: null, allocateLoadBalancerNodePorts: null, healthCheckNodePort: null}`
	const second = `{clusterIPs: [10.96.3.1, "fd00::301"], ipFamilies: [IPv4, IPv6]}`
	const port, withoutNodePort = `{ports: [{port: 80, targetPort: 80, protocol: TCP, nodePort: 31000}]}`, `ports: [{port: 80, targetPort: 80, protocol: TCP}]`
	for _, c := range []struct {
		before, request, right, wrong string
		breaks                        spec.ID
	}{
		{`{}`, `{type: NodePort}`, wiped, `{externalTrafficPolicy: Cluster}`, spec.APISpecPreserved},
		{`{}`, `{type: NodePort}`, wiped, `{healthCheckNodePort: 31001}`, spec.APIHealthCheckNodePortCleared},
		{`{}`, `{sessionAffinity: ClientIP}`, `{sessionAffinityConfig: {clientIP: {timeoutSeconds: 10800}}}`, `{sessionAffinityConfig: null}`, spec.APISessionAffinityTimeoutDefault},
		{`{}`, `{allocateLoadBalancerNodePorts: false, ` + withoutNodePort + `}`, `{}`, port, spec.APILoadBalancerNodePortsRemoved},
		{`{}`, `{` + withoutNodePort + `}`, port, `{ports: [{port: 80, targetPort: 80, protocol: TCP, nodePort: 31002}]}`, spec.APINodePortKept},
		{`{}`, `{ipFamilyPolicy: PreferDualStack}`, second, `{ipFamilies: [IPv4]}`, spec.APIDualStackUpgrade},
		{`{ipFamilyPolicy: PreferDualStack}`, `{selector: {a: b}}`, `{}`, second, spec.APIDualStackEnabledExisting},
		// A load balancer provider may fill in an unset field of a Service that it handles. It may not change a set field, or a Service of another class.
		{`{loadBalancerClass: null, externalIPs: [192.0.2.2]}`, `{}`, `{loadBalancerIP: 192.0.2.1}`, `{externalIPs: null}`, spec.APISpecPreserved},
		{`{}`, `{}`, `{}`, `{loadBalancerIP: 192.0.2.1}`, spec.APILoadBalancerIP},
	} {
		w := mergePatchWrite(t, mergePatchWrite(t, mergePatchWrite(t, nil, loadBalancerSpec).Requested, c.before).Requested, c.request)
		right := mergePatchWrite(t, w.Requested, c.right).Requested
		if got := dualStackCluster.Compare(w, right); len(got) > 0 {
			t.Errorf("%s: the right result has the differences %+v", c.request, got)
		}
		if got := dualStackCluster.Compare(w, mergePatchWrite(t, right, c.wrong).Requested); len(got) != 1 || got[0].Breaks[0] != c.breaks {
			t.Errorf("%s stored as %s: got %+v, want only %s", c.request, c.wrong, got, c.breaks)
		}
	}
}

func TestApplyRemovesOnlyWhatItsManagerOwns(t *testing.T) {
	old := &corev1.Service{}
	if err := yaml.Unmarshal([]byte(`
metadata: {managedFields: [{manager: me, operation: Apply, fieldsV1: {"f:spec": {"f:externalTrafficPolicy": {}}}}]}
spec: `+loadBalancerSpec), old); err != nil {
		t.Fatal(err)
	}
	for manager, want := range map[string]corev1.ServiceExternalTrafficPolicy{"me": "", "other": "Local"} {
		w, err := Request{http.MethodPatch, string(types.ApplyPatchType), []byte("spec: {ports: [{port: 80, name: web}]}"), manager}.Resolve(old)
		if err != nil || w.Requested.Spec.ExternalTrafficPolicy != want || !slices.Equal(Held(w.Requested), Held(old)) || w.Requested.Spec.Ports[0].Name != "web" {
			t.Errorf("%s: got %+v, error %v", manager, w.Requested.Spec, err)
		}
	}
}

// Whatever a faulty server stores, each difference that Compare returns must name a field and a broken requirement.
func FuzzCompare(f *testing.F) {
	f.Add(loadBalancerSpec, `{type: ExternalName}`, `{type: ExternalName, ports: [{}]}`)
	f.Add(`{}`, `{clusterIP: None}`, `{type: ClusterIP, clusterIP: None, ipFamilyPolicy: RequireDualStack}`)
	f.Fuzz(func(t *testing.T, old, sent, stored string) {
		var services [3]corev1.Service
		for i, text := range []string{old, sent, stored} {
			if yaml.Unmarshal([]byte(text), &services[i].Spec) != nil {
				return
			}
		}
		for _, d := range dualStackCluster.Compare(Write{Old: &services[0], Requested: &services[1]}, &services[2]) {
			if len(d.Breaks) == 0 || d.Field == "" {
				t.Errorf("incomplete difference %+v", d)
			}
		}
	})
}
