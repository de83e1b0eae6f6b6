// Package preflight checks quickly whether an environment can support a run. The entry points are Cluster and Kind.
package preflight

import (
	"errors"
	"fmt"
	"slices"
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

// Names of the findings of Cluster whose warnings mean that MUST requirements will be unknown.
const (
	hostNetwork      = "host network"
	network          = "network"
	capacityFinding  = "capacity"
	admissionFinding = "admission"
)

// ForCertificate adds a finding for each gap in a certificate. If required is set, the gaps and any warnings that rule out a
// certificate become problems.
func ForCertificate(findings []Finding, gaps []string, required bool) []Finding {
	const name = "certificate"
	severity, possible := Warning, len(gaps) == 0 && Err(findings) == nil
	if required {
		severity = Problem
	}
	for i, f := range findings {
		if f.Severity == Warning && slices.Contains([]string{hostNetwork, network, capacityFinding, admissionFinding, Claim}, f.Name) {
			findings[i].Severity, possible = severity, false
		}
	}
	for _, gap := range gaps {
		findings = append(findings, Finding{Name: name, Severity: severity, Detail: gap})
	}
	if possible {
		findings = append(findings, Finding{Name: name, Detail: "nothing was found that keeps certify from completing the claim"})
	}
	return findings
}

// Claim names a finding about a part of the claim that cannot be tested.
const Claim = "claim"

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
