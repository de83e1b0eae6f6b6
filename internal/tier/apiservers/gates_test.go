package apiservers

import (
	"errors"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestGateFlagsEmulateAReleaseForALockedGate(t *testing.T) {
	const strict, off = "StrictIPCIDRValidation", "--feature-gates=StrictIPCIDRValidation=false"
	for name, c := range map[string]struct {
		minor             int
		gate, other, want string
	}{
		"not locked yet":       {37, strict, "", off},
		"locked":               {38, strict, "", off + " --emulated-version=1.37"},
		"last that emulates":   {40, strict, "", off + " --emulated-version=1.37"},
		"too new to emulate":   {41, strict, "", off},
		"emulated by the user": {38, strict, "--emulated-version=1.36", off},
		"bitmap allocator":     {34, bitmapAllocatorGate, "", "--feature-gates=MultiCIDRServiceAllocator=false"},
	} {
		if got := strings.Join(GateFlags(c.minor, map[string]bool{c.gate: false}, []string{c.other}), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	if got := GateFlags(38, nil, nil); got != nil {
		t.Errorf("without gates: got %q", got)
	}
}

func TestARejectedGateLeavesItsCheckUntested(t *testing.T) {
	for gate, notApplicable := range map[string]bool{"StrictIPCIDRValidation": false, "AnyOther": false, bitmapAllocatorGate: true} {
		err, ok := errors.AsType[*candidate.UnavailableError](GatesRejected("v1.41.0", map[string]bool{gate: false}))
		if !ok || err.NotBound != notApplicable {
			t.Errorf("%s: got %+v", gate, err)
		}
	}
}
