package service

import (
	"reflect"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/internal/tier/reference/rule"
)

// pureRuleTypes lists the function types of the rules that depend only on their arguments. Faulty versions must also be pure.
var pureRuleTypes = rule.Pure{
	Answers: []reflect.Type{
		reflect.TypeFor[checking](), reflect.TypeFor[portChecking](), reflect.TypeFor[validatePortNumberRule](), reflect.TypeFor[validateProtocolRule](),
		reflect.TypeFor[validateExternalIPRule](), reflect.TypeFor[validatePortErrorRule](), reflect.TypeFor[validateIngressRule](),
		reflect.TypeFor[warningRule](), reflect.TypeFor[servicePredicate](), reflect.TypeFor[nodePortSharedRule](), reflect.TypeFor[func(*Rules) bool](),
		reflect.TypeFor[func(*Rules) corev1.IPFamily](), reflect.TypeFor[func() (int32, int32)](), reflect.TypeFor[func([]string) []string](),
		reflect.TypeFor[func(*Rules) []string](), reflect.TypeFor[func(*corev1.Service) []int](),
	},
	Changes: []reflect.Type{reflect.TypeFor[adjusting](), reflect.TypeFor[defaulting](), reflect.TypeFor[portDefaultRule](), reflect.TypeFor[inferFamiliesRule]()},
}
