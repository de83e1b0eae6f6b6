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

// These are values of Finding.Name. A warning with one of these names rules out a certificate, because some MUST requirements cannot be tested.
const (
	hostNetworkFinding = "host network"
	networkFinding     = "network"
	capacityFinding    = "capacity"
	admissionFinding   = "admission"
)

// ForCertificate appends a finding for each of the gaps, which are reasons why the certificate would be incomplete. If required is set, those
// findings, and any warnings that rule out a certificate, get the severity Problem.
func ForCertificate(findings []Finding, gaps []string, required bool) []Finding {
	const name = "certificate"
	severity, possible := Warning, len(gaps) == 0 && Err(findings) == nil
	if required {
		severity = Problem
	}
	for i, f := range findings {
		if f.Severity == Warning && slices.Contains([]string{hostNetworkFinding, networkFinding, capacityFinding, admissionFinding, Claim}, f.Name) {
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

// Claim is the Finding.Name for a claimed suite, profile or feature that cannot be tested.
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
