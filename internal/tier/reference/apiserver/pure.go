package apiserver

import (
	"net/netip"
	"reflect"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/service-conformance/conformance/internal/tier/reference/rule"
)

// pureRequestRuleTypes lists the types of the request rules that depend only on their arguments. Faulty versions must also be pure.
var pureRequestRuleTypes = rule.Pure{
	Answers: []reflect.Type{
		reflect.TypeFor[negotiateRule](), reflect.TypeFor[warningRule](), reflect.TypeFor[viewRule](), reflect.TypeFor[decodeRule](),
		reflect.TypeFor[dryRunRule](), reflect.TypeFor[func(string) bool](), reflect.TypeFor[func(string) string](),
		reflect.TypeFor[func(string) error](), reflect.TypeFor[func(error) error](), reflect.TypeFor[func(string) (uint64, error)](), reflect.TypeFor[func(string) (string, error)](), reflect.TypeFor[func(string) field.ErrorList](),
		reflect.TypeFor[func([]string) field.ErrorList](), reflect.TypeFor[func(string, []string) (string, error)](),
		reflect.TypeFor[func(object) bool](), reflect.TypeFor[func(obj, old object) bool](),
		reflect.TypeFor[func(*metav1.PatchOptions, types.PatchType) field.ErrorList](),
	},
	Changes: []reflect.Type{reflect.TypeFor[createStep](), reflect.TypeFor[urlMatchRule](), reflect.TypeFor[updateStep]()},
}

// pureClusterRuleTypes lists the types of the control plane rules that depend only on their arguments.
var pureClusterRuleTypes = rule.Pure{
	Answers: []reflect.Type{
		reflect.TypeFor[parseCIDRsRule](), reflect.TypeFor[func(netip.Prefix) netip.Addr](), reflect.TypeFor[func(netip.Addr) map[string]string](),
		reflect.TypeFor[func(string) string](), reflect.TypeFor[func(string, bool) []string](),
	},
	Changes: []reflect.Type{reflect.TypeFor[func(*networkingv1.ServiceCIDR)]()},
}
