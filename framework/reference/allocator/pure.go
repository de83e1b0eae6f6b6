package allocator

import (
	"net/netip"
	"reflect"

	"github.com/service-conformance/conformance/framework/reference/rule"
)

// pureKinds lists the pure rule types of both books. Every faulty version of such a rule must be pure too.
var pureKinds = rule.Pure{Answers: []reflect.Type{
	reflect.TypeFor[offsetRule](), reflect.TypeFor[admitRule](), reflect.TypeFor[nextBandRule](),
	reflect.TypeFor[func(netip.Prefix, uint64) (netip.Addr, uint64)](), reflect.TypeFor[func(*addresses, uint64) netip.Addr](),
}}
