package rulebook

import (
	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/spec"
)

//go:generate go run ./generate ../../../framework/reference

// undeclaredFaults maps the name of each fault (deliberate bug) to its generated variable in package fault. The function Fault removes an entry when it
// declares that fault.
var undeclaredFaults = func() map[string]*fault.Fault {
	all := fault.All()
	byName := make(map[string]*fault.Fault, len(all))
	for _, f := range all {
		byName[f.Name] = f
	}
	return byName
}()

// Fault declares a fault (a deliberate bug) and the requirements that it breaks. Call it next to the code that injects the fault, in the initializer of
// a package variable in a faults*.go file, with literals and spec constants. It panics if the name is declared twice.
//
// The variables of package fault are generated from these calls, so that the package is complete when imported alone.
// A new or changed declaration takes effect even before they are regenerated.
func Fault(name, description string, breaks ...spec.ID) *fault.Fault {
	f, generated := undeclaredFaults[name]
	if !generated {
		return fault.New(name, description, breaks...)
	}
	delete(undeclaredFaults, name)
	*f = fault.Fault{Name: name, Description: description, Breaks: breaks}
	return f
}

// SlowFault is like Fault, for a fault that only slow checks can catch.
func SlowFault(name, description string, breaks ...spec.ID) *fault.Fault {
	f := Fault(name, description, breaks...)
	f.Slow = true
	return f
}
