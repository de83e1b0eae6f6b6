package writes

import (
	"net/http"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"
)

func TestValid(t *testing.T) {
	var old corev1.Service
	if err := yaml.Unmarshal([]byte(`spec: {type: LoadBalancer, loadBalancerClass: a/b, externalTrafficPolicy: Local, healthCheckNodePort: 30009,
clusterIP: 10.0.0.1, clusterIPs: [10.0.0.1, "fd00::1"], ipFamilies: [IPv4, IPv6], ipFamilyPolicy: RequireDualStack,
ports: [{name: a, port: 80, nodePort: 30001}, {name: b, port: 81, nodePort: 30002}]}`), &old); err != nil {
		t.Fatal(err)
	}
	for patch, want := range map[string]bool{
		`{"type":"ClusterIP"}`:                                                          true,
		`{"type":"ExternalName","externalName":"example.org"}`:                          true,
		`{"ipFamilyPolicy":"SingleStack","ports":[{"name":"b","port":81}]}`:             true,
		`{"ports":[{"name":"a","port":80},{"name":"c","port":82,"nodePort":30001}]}`:    true,
		`{"type":"ClusterIP","ports":[{"name":"a","port":80,"nodePort":30003}]}`:        false,
		`{"ports":[{"name":"a","port":80},{"name":"a","port":81}]}`:                     false,
		`{"ports":[{"name":"a","port":80,"nodePort":30009}]}`:                           false,
		`{"ports":[{"port":80},{"name":"b","port":81}]}`:                                false,
		`{"ports":[{"port":80}]}`:                                                       true,
		`{"healthCheckNodePort":30010}`:                                                 false,
		`{"clusterIPs":["10.0.0.1"]}`:                                                   false,
		`{"clusterIP":"10.0.0.2"}`:                                                      false,
		`{"loadBalancerClass":"a/c"}`:                                                   false,
		`{"type":"NodePort","loadBalancerIP":"192.0.2.1"}`:                              false,
		`{"type":"ExternalName","externalName":"a.org","ipFamilyPolicy":"SingleStack"}`: false,
	} {
		w, err := Request{Method: http.MethodPatch, ContentType: string(types.MergePatchType), Body: []byte(`{"spec":` + patch + `}`)}.Resolve(&old)
		if err != nil || w.Valid() != want {
			t.Errorf("%s: valid = %t, error %v", patch, !want, err)
		}
	}
}

func TestAnEmptyEntryOfClusterIPsIsNotValid(t *testing.T) {
	old := &corev1.Service{Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeExternalName}}
	requested := &corev1.Service{Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeClusterIP, Ports: []corev1.ServicePort{{Port: 80}}}}
	before := Write{Old: old, Requested: requested}.Valid()
	requested.Spec.ClusterIPs = []string{""}
	if after := (Write{Old: old, Requested: requested}).Valid(); !before || after {
		t.Errorf("valid without the entry: %t, with it: %t", before, after)
	}
}
