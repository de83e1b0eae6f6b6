package report

import (
	"cmp"
	"encoding/json"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	openapispec "k8s.io/kube-openapi/pkg/validation/spec"
	"k8s.io/kube-openapi/pkg/validation/strfmt"
	"k8s.io/kube-openapi/pkg/validation/validate"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/deviation"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/timeline"
)

// TestReportFollowsItsSchema validates a report with every field set against docs/report.schema.json, which forbids unknown fields.
func TestReportFollowsItsSchema(t *testing.T) {
	raw, err := os.ReadFile("../../docs/report.schema.json")
	if err != nil {
		t.Fatal(err)
	}
	must := requirement(t, spec.Must)
	known := Expectation{Requirement: must, Check: "*: x", Versions: ">=1.31", ProxyMode: "ipvs", Class: deviation.Bug, Reason: "r", Source: "s", Link: "l", Expires: "2999-01-01"}
	passing := Expectation{Requirement: must, Check: "*: a", Reason: "r"}
	full := resultOf(must, "a", result.Conformant)
	full.Suite = "proxy" // so that the report has a time to consistency
	full.ServiceCIDR, full.Evidence, full.Convergence = "10.96.0.0/24", []result.Evidence{{Name: "n", Value: "v", Addresses: &result.Addresses{ServiceCIDR: "10.96.0.0/24", Offsets: []int{17, 3}, Concurrent: 1}}}, []result.Convergence{{What: "w", Seconds: 1}}
	full.Evidence = append(full.Evidence, result.Evidence{Name: "n", Value: "v", Timeline: &timeline.Timeline{
		Marks: []timeline.Mark{{At: 1, What: "w"}}, LanesLeftOut: 1, MarksLeftOut: 1,
		Lanes: []timeline.Lane{{Client: "c", To: "t", Segments: []timeline.Segment{{To: 1.5, Answered: map[string]int{"a": 1}, Otherwise: map[string]int{"dropped": 1}}}}},
	}})
	full.Omitted, full.Untested = []result.Omission{{Path: "p", Reason: "r", TestedBy: "t"}}, []result.Gap{{Requirement: spec.AllocUnique, Reason: "r", TestedBy: "t"}}
	failed := resultOf(must, "x", result.NonConformant)
	failed.Failure.Cases = []result.CaseSeen{{Clients: "pod a", To: []string{"10.96.0.1:80/TCP"}, Expected: "e", Observed: "o"}}
	data, err := json.Marshal(Build(Run{
		Submitter:    &Submitter{Organization: "o", Project: "p", Version: "v", URL: "https://example.com", Contact: []string{"@a"}},
		SuiteVersion: "devel", Started: time.Now(), Duration: time.Second, Seed: 1, Planned: 9, Interrupted: true, Ended: []EndedProgram{{Program: "proxy-node-1", How: "exit status 2", Log: "logs/proxy-node-1.log"}},
		Programs: []Program{{Program: "kube-apiserver", Processes: 2, ProcessorSeconds: 8.5}},
		Candidate: candidate.Description{
			Implementation: "kubernetes", Version: "v1.37.1", Tier: "lab", Capabilities: spec.Capabilities,
			Declarations: map[spec.Declarable]string{spec.NoEndpoints: "reject"},
			ProxyMode:    "ipvs", BlockedProtocols: []string{"UDP"}, Misconfigurations: []environment.Misconfiguration{{Requirement: must, From: "pod", Explanation: "e"}},
			LoadBalancer: candidate.LoadBalancerSettings{Class: "example.com/lb", Annotations: map[string]string{"pool": "a"}, SingleAddressPool: map[string]string{"pool": "b"}},
			Careful:      true, FurtherServiceCIDRs: []string{"10.97.0.0/16"},
			Components: map[string]string{"etcd": "3.6"}, Faults: []string{"f"},
		},
		Expectations: Expectations{Deviations: []Expectation{known, passing}},
	}, []result.Result{full, failed, resultOf(must, "c", result.Unknown), resultOf(must, "d", result.NotApplicable)}))
	if err != nil {
		t.Fatal(err)
	}
	if problems := validateAgainst(t, raw, data); len(problems) > 0 {
		t.Errorf("%v\n%s", problems, data)
	}
	if problems := validateAgainst(t, raw, []byte(`{"schemaVersion":1,"surprise":true}`)); len(problems) == 0 {
		t.Error("the schema admits anything")
	}
}

func validateAgainst(t *testing.T, rawSchema, data []byte) []error {
	t.Helper()
	var schema openapispec.Schema
	if err := json.Unmarshal(inlineSchemaRefs(t, rawSchema), &schema); err != nil {
		t.Fatal(err)
	}
	var value any
	if err := json.Unmarshal(data, &value); err != nil {
		t.Fatal(err)
	}
	return validate.NewSchemaValidator(&schema, nil, "", strfmt.Default).Validate(value).Errors
}

// inlineSchemaRefs resolves every $ref in a schema, because the validator does not.
func inlineSchemaRefs(t *testing.T, raw []byte) []byte {
	t.Helper()
	var document map[string]any
	if err := json.Unmarshal(raw, &document); err != nil {
		t.Fatal(err)
	}
	definitions := document["definitions"].(map[string]any)
	var walk func(any) any
	walk = func(v any) any {
		switch v := v.(type) {
		case map[string]any:
			if ref, ok := v["$ref"].(string); ok {
				return walk(definitions[ref[len("#/definitions/"):]])
			}
			for k := range v {
				v[k] = walk(v[k])
			}
		case []any:
			for i := range v {
				v[i] = walk(v[i])
			}
		}
		return v
	}
	out, err := json.Marshal(walk(document))
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func TestTheSchemaHasEveryFieldOfAReport(t *testing.T) {
	raw, err := os.ReadFile("../../docs/report.schema.json")
	if err != nil {
		t.Fatal(err)
	}
	var root openapispec.Schema
	if err := json.Unmarshal(inlineSchemaRefs(t, raw), &root); err != nil {
		t.Fatal(err)
	}
	var compare func(path string, of reflect.Type, s *openapispec.Schema)
	compare = func(path string, of reflect.Type, s *openapispec.Schema) {
		switch {
		case of.Kind() == reflect.Pointer:
			compare(path, of.Elem(), s)
		case of.Kind() == reflect.Slice && s.Items != nil:
			compare(path+"[]", of.Elem(), s.Items.Schema)
		case of.Kind() == reflect.Struct && len(s.Properties) > 0:
			for field := range of.Fields() {
				name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
				property, listed := s.Properties[cmp.Or(name, field.Name)]
				switch {
				case field.Anonymous && name == "":
					compare(path, field.Type, s)
				case listed:
					compare(path+"."+name, field.Type, &property)
				case field.IsExported() && name != "-":
					t.Errorf("the schema lacks %s.%s, of type %v", path, cmp.Or(name, field.Name), field.Type)
				}
			}
		}
	}
	compare("", reflect.TypeFor[Report](), &root)
}
