package cli

import (
	"reflect"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/reference"
)

func TestLoadBalancerSettingsAreRead(t *testing.T) {
	i, err := parseImplementation("i.yaml", []byte(`declarations: {load-balancers: another-way}
loadBalancer: {class: example.com/lb, annotations: {Example.com/internal: true, weight: 1.10, empty: ""}, singleAddressPool: {pool: one}}`))
	if err != nil {
		t.Fatal(err)
	}
	c, err := reference.New(reference.Options{})
	if err != nil {
		t.Fatal(err)
	}
	want := candidate.LoadBalancerSettings{Class: "example.com/lb", Annotations: map[string]string{"Example.com/internal": "true", "weight": "1.10", "empty": ""}}
	want.SingleAddressPool = map[string]string{"pool": "one"}
	for _, got := range []candidate.LoadBalancerSettings{declaredBy(t, i, c).LoadBalancer, i.claim().LoadBalancer} {
		if !reflect.DeepEqual(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

func TestLoadBalancerSettingsAreValidated(t *testing.T) {
	for value, want := range map[string]string{
		"lb":                                "loadBalancer must be a mapping",
		"{name: lb}":                        `unknown field "name" of loadBalancer`,
		"{class: null}":                     "class must be a name",
		"{class: my lb}":                    `invalid class "my lb"`,
		"{class: service-conformance/none}": `class "service-conformance/none" is reserved`,
		"{annotations: [a]}":                "annotations must be a mapping",
		"{annotations: {a/b/c: d}}":         `invalid annotation key "a/b/c"`,
		"{annotations: {a: {b: c}}}":        "annotation a must be a string",
		"{annotations: {a: b, a: c}}":       "a appears twice",
		"{singleAddressPool: one}":          "singleAddressPool must be a mapping",
		"{class: lb}":                       "loadBalancer has no effect unless",
		"{class: lb}\nfeatures: [NodePort]": "loadBalancer is set, but the feature",
	} {
		if _, err := parseImplementation("i.yaml", []byte("loadBalancer: "+value)); err == nil || !strings.HasPrefix(err.Error(), "i.yaml:1: "+want) {
			t.Errorf("%s: got %v, want %s", value, err, want)
		}
	}
}
