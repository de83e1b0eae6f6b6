package report

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"sync"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/publications"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/util/glob"
)

// This file has all that is known of earlier formats, of reports and of expectations files.

// lastCatalogueOfEarlierRevisions is the last catalogue that was published with a revision below currentRevision.
const lastCatalogueOfEarlierRevisions = 31

// Migrated reports whether the report was stored with an earlier revision. It has the verdicts that it stored, which this release cannot recompute.
func (r *Report) Migrated() bool { return r.Revision < currentRevision }

// hasImpossibleRevision reports whether the revision was lowered, which would keep the verdicts from being recomputed.
func (r *Report) hasImpossibleRevision() bool {
	return r.Migrated() && catalogues.Version(r.Catalogue) > lastCatalogueOfEarlierRevisions
}

// earlierFields are fields of a Report that only earlier revisions have.
type earlierFields struct {
	ExpectationsFormat  int  `json:"expectationsFormat,omitempty"`
	BuiltInExpectations bool `json:"builtInExpectations,omitempty"`

	// caveat is the translation key of a sentence about what the report does not record.
	caveat string
}

// renameChecks gives the checks of an earlier catalogue their current names.
func (r *Report) renameChecks() {
	if r.Catalogue == publications.Digest() {
		return
	}
	for i := range r.Checks {
		if c := &r.Checks[i]; catalogues.CurrentNames()[c.Check] != "" {
			c.storedName, c.Check = c.Check, catalogues.CurrentNames()[c.Check]
		}
	}
}

// StoredName returns the name that the check has in the stored files.
func (c *CheckVerdict) StoredName() string { return cmp.Or(c.storedName, c.Check) }

// rewordedChecks returns the checks that the entry's pattern matched under an earlier title.
func (x *Expectation) rewordedChecks() (names []string) {
	if !x.Own || x.Listed || x.Check == "" {
		return nil
	}
	if cached, ok := rewordedByPattern.Load(x.Check); ok {
		return cached.([]string)
	}
	matches := glob.Compile(x.Check)
	for earlier, name := range catalogues.CurrentNames() {
		if matches(earlier) && !matches(name) {
			names = append(names, name)
		}
	}
	rewordedByPattern.Store(x.Check, names)
	return names
}

var rewordedByPattern sync.Map

// migrate fills in what the report's revision did not store. It changes no stored value.
func (r *Report) migrate() {
	if r.SchemaVersion < 2 {
		r.caveat = "old-schema"
	}
	must := map[spec.ID]bool{}
	for _, v := range r.Requirements {
		must[v.ID] = v.Level == spec.Must
	}
	for i := range r.Checks {
		c := &r.Checks[i]
		c.lacksFacts = r.Revision < 5
		if r.Revision >= 4 {
			continue
		}
		if worst := c.onMusts(func(id spec.ID) bool { return must[id] }); worst == result.NonConformant || worst == result.Unknown {
			c.Effect = worst
		}
		if slices.ContainsFunc(c.Evidence, func(e result.Evidence) bool { return e.Name == result.EarlierAttempt }) {
			c.Attempts = append(c.Attempts, verdict.Attempt{State: verdict.Inconclusive})
		}
		if c.Failure == nil && c.Reason == result.Interrupted {
			c.MarkInterrupted()
		}
	}
	if r.StoredExitCode == nil && r.Interrupted && r.ExitCode() == ExitConformant {
		r.StoredExitCode = new(ExitUnknown)
	}
}

// textConditions are the fields with which an entry of an expectations file once matched the text of a failure.
type textConditions struct {
	Symptom      string           `json:"symptom,omitempty"`
	Cases        *json.RawMessage `json:"cases,omitempty"`
	Inconclusive bool             `json:"inconclusive,omitempty"`
}

// needsConversion reports whether the entry has conditions that no longer exist. It accepts nothing until Baseline has converted it.
func (x *Expectation) needsConversion() bool {
	return x.textConditions != textConditions{} || x.When != x.When.Defined()
}

// hasGeneratedReason reports whether the entry still has a reason that an earlier release wrote.
func (x *Expectation) hasGeneratedReason() bool {
	return x.Reason == "It failed in the baseline run." || x.Reason == "Another failure kept it from reaching a verdict in the baseline run."
}

// withoutRetiredSettings removes the settings of earlier releases, so that only a misspelled name is an error.
func withoutRetiredSettings(s bug.Settings) bug.Settings {
	return bug.Settings(bug.SetOf(slices.DeleteFunc(bug.Set(s).List(), func(pair string) bool {
		name, _, _ := strings.Cut(pair, "=")
		return slices.Contains(retiredSettings, name)
	})...))
}

var retiredSettings = strings.Fields(`annotations conditions endpointHostname externalName generateName ingress ingressHostname labels loadBalancerIP
	nodeHints nodePorts portName selector serviceProxyName targetRef zoneHints nodeName externalAddresses protocols selectorLabels services
	servingEndpoints slicePorts sourceRanges longName nameStartsWithDigit prefixName longTimeout preferDualStack preferSameNode requestedClusterIP
	requestedNodePort afterFirstPort afterSecondPort longPortName highPort highTargetPort portIsNodePort portIsTargetPort sharedPortNumber
	afterFirstAddress unlistedAddress secondaryFamily toOwnNode toOtherNode loopback unconnected specialTraffic afterFirstNode afterSecondNode
	duplicateEndpoints endpointOnNode endpointOnOtherNode mirrored onlyTerminating unsetConditions wrongNodeName endpointAdded endpointRemoved
	readinessChanged slicesDeletedFirst idle proxyRestarted timedSession nodeRemoved nodeZoneChanged nodeAddressAdded inheritedAddress fixedPort
	fixedTargetPort afterFirstClient afterSecondClient ingressWithoutIP manyPorts manyEndpoints emptySlice unnumberedSlicePort unmatchedSlicePort
	allocateLoadBalancerNodePortsChanged externalIPsChanged externalTrafficPolicyChanged ingressChanged internalTrafficPolicyChanged
	ipFamiliesChanged labelsChanged loadBalancerSourceRangesChanged portsChanged publishNotReadyAddressesChanged selectorChanged
	sessionAffinityChanged sessionAffinityConfigChanged trafficDistributionChanged typeChanged`)
