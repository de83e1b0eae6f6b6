package banded

import (
	"net/netip"
	"reflect"

	"github.com/service-conformance/conformance/internal/tier/reference/rule"
)

// pureRuleTypes lists the function types of the rules that depend only on their arguments. Faulty versions must also be pure.
var pureRuleTypes = rule.Pure{Answers: []reflect.Type{
	reflect.TypeFor[lowerBandSizeRule](), reflect.TypeFor[canRequestRule](), reflect.TypeFor[nextBandRule](),
	reflect.TypeFor[func(netip.Prefix, uint64) (netip.Addr, uint64)](), reflect.TypeFor[func(*addresses, uint64) netip.Addr](),
}}
