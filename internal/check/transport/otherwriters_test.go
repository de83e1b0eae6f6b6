package transport

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/internal/util/testobjects"
)

func TestWritesKeepTheFinalizersOfOthers(t *testing.T) {
	now := &serviceState{version: "7", Metadata: metav1.ObjectMeta{Finalizers: []string{testobjects.HoldFinalizer, "service.k8s.aws/resources"}}}
	for _, c := range []struct {
		kind       types.PatchType
		body, want string
	}{
		{"application/json", `{"metadata":{}}`, `{"metadata":{"finalizers":["service.k8s.aws/resources"]}}`},
		{types.MergePatchType, `{"metadata":{"finalizers":null}}`, `{"metadata":{"finalizers":["service.k8s.aws/resources"],"resourceVersion":"7"}}`},
		{types.StrategicMergePatchType, `{"metadata":{"finalizers":null}}`, `{"metadata":{"$deleteFromPrimitiveList/finalizers":["service-conformance/hold"]}}`},
		{types.JSONPatchType, `[{"op":"remove","path":"/metadata/finalizers"}]`, `[{"op":"add","path":"/metadata/finalizers","value":["service.k8s.aws/resources"]}]`},
	} {
		if got := keepForeignFinalizers(c.kind, []byte(c.body), now, testobjects.OwnFinalizer); string(got) != c.want {
			t.Errorf("%s: got %s, want %s", c.kind, got, c.want)
		}
	}
}

func TestOnlyTheClustersQuotaIsRetried(t *testing.T) {
	for response, want := range map[string]bool{
		`{"code":409,"reason":"Conflict","details":{"kind":"resourcequotas"}}`:                             true,
		`{"code":409,"reason":"Conflict","details":{"kind":"services"}}`:                                   false,
		`{"code":403,"reason":"Forbidden","message":"exceeded quota: team, requested: services=1"}`:        true,
		`{"code":403,"reason":"Forbidden","message":"exceeded quota: conformance, requested: services=1"}`: false,
		`{"code":403,"reason":"Forbidden","message":"status unknown for quota: team, resources: pods"}`:    true,
	} {
		if err := quotaRejection([]byte(response)); (err != nil) != want {
			t.Errorf("%s: %v", response, err)
		}
	}
}
