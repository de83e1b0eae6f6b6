package servicefield

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
)

// A row whose Path and Get disagree would give one field the feature or the default of another.
func TestGetReadsTheFieldAtPath(t *testing.T) {
	inList := strings.NewReplacer("ports/", "ports/0/", "ingress/", "ingress/0/")
	for _, f := range All {
		pointer := inList.Replace("/" + strings.ReplaceAll(f.Path, ".", "/"))
		reads := func(v any) bool {
			data, _ := json.Marshal(objectWith(pointer, v))
			values := f.Get(decodeObject(data))
			return slices.Equal(values, []string{"x"}) || slices.Equal(values, []string{"7"}) || slices.Equal(values, []string{"true"})
		}
		if !slices.ContainsFunc([]any{"x", 7, true, []string{"x"}}, reads) {
			t.Errorf("Get does not read %s", f.Path)
		}
		if got := f.SettingOf(decodeObject(nil)); got != "" {
			t.Errorf("an empty Service has the setting %s=%s", f.Setting.Name, got)
		}
	}
}

func TestSetWritesWhatGetReads(t *testing.T) {
	for _, f := range PlainFields() {
		svc := decodeObject(nil)
		if f.Plain.Set(svc, f.Plain.Valid.Value); !slices.Equal(f.Get(svc), []string{f.Plain.Valid.Value}) {
			t.Errorf("%s is %q after it was set to %s", f.Path, f.Get(svc), f.Plain.Valid.Value)
		}
		if f.Plain.Set(svc, ""); len(f.Get(svc)) > 0 {
			t.Errorf("%s is %q after it was unset", f.Path, f.Get(svc))
		}
	}
}

func TestFeaturesOfBodies(t *testing.T) {
	for body, want := range map[string][]string{
		``:                                    nil,
		`{"spec":`:                            nil,
		`{"spec" : {"clusterIP"  :  "None"}}`: {spec.FeatureHeadlessService},
		`spec: {clusterIP: "None"}`:           {spec.FeatureHeadlessService},
		`{"status":{"loadBalancer":{"ingress":[{"ports":[{"protocol":"SCTP"}]}]}}}`:    {spec.FeatureSCTP},
		`{"spec":{"ports":"many","type":"ExternalName"}}`:                              {spec.FeatureExternalName},
		`{"metadata":{"labels":{"tier":"LoadBalancer"}},"spec":{"type":"ClusterIP"}}`:  nil,
		`[{"op":"add","path":"/spec/clusterIP","value":"None"}]`:                       {spec.FeatureHeadlessService},
		`[{"op":"add","path":"/spec/externalIPs/-","value":"192.0.2.1"}]`:              {spec.FeatureExternalIPs},
		`[{"op":"replace","path":"","value":{"spec":{"sessionAffinity":"ClientIP"}}}]`: {spec.FeatureSessionAffinity},
		`[{"op":"add","path":"/spec/ports/0/nodePort","value":30000},{"op":"add","path":"/spec/ports/-","value":{"protocol":"SCTP"}}]`: {
			spec.FeatureNodePort, spec.FeatureSCTP,
		},
	} {
		if got := Features(Decode([]byte(body))...); !slices.Equal(got, want) {
			t.Errorf("%s needs %q, want %q", body, got, want)
		}
	}
}
