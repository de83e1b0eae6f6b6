// Package preflight checks quickly whether an environment can support a run.
package preflight

import (
	"errors"
	"fmt"
)

// Severity says how a finding affects a run.
type Severity int

const (
	// OK needs no action.
	OK Severity = iota
	// Warning means that the run may fail or skip checks.
	Warning
	// Problem means that the run cannot succeed.
	Problem
)

func (s Severity) String() string { return [...]string{"ok", "warning", "problem"}[s] }

// Finding is the result of one preflight check: what was checked, what was found and, unless Detail already says so, how to fix it.
type Finding struct {
	Name, Detail, Fix string
	Severity          Severity
}

func (f Finding) String() string {
	if f.Fix == "" {
		return fmt.Sprintf("%s: %s", f.Name, f.Detail)
	}
	return fmt.Sprintf("%s: %s; %s", f.Name, f.Detail, f.Fix)
}

// Err returns an error with one line for each problem, or nil if there are none.
func Err(findings []Finding) error {
	var problems []error
	for _, f := range findings {
		if f.Severity == Problem {
			problems = append(problems, errors.New(f.String()))
		}
	}
	return errors.Join(problems...)
}
