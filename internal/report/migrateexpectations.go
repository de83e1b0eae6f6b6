package report

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"go.yaml.in/yaml/v3"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/util/glob"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

// This file has all that is known of earlier formats of expectations files. They are migrated when they are read.

// earlierRunField is the field in which format 2 recorded the seed and selection of a baseline's run.
const earlierRunField = "run"

type earlierFileFields struct {
	Run                  map[string]json.RawMessage `json:"run"`
	BuiltIn              bool                       `json:"builtIn"`
	FailOnUnexpectedPass bool                       `json:"failOnUnexpectedPass"`
}

// earlierEntryFields are the fields of an entry that only earlier files and stored reports have.
type earlierEntryFields struct {
	// Listed marks an entry that listed its failures.
	Listed bool `json:"listed,omitempty"`
	// Blocks has the checks that the bug left inconclusive, by their own ID or that of a requirement.
	Blocks bug.Set `json:"blocks,omitempty"`
	// These matched the text of a failure.
	Symptom      string           `json:"symptom,omitempty"`
	Cases        *json.RawMessage `json:"cases,omitempty"`
	Inconclusive bool             `json:"inconclusive,omitempty"`
}

// earlierFailure is one of the failures that an entry listed in format 2. Check may also be "invariants" or "searches".
type earlierFailure struct {
	Check       string  `json:"check"`
	Requirement spec.ID `json:"requirement,omitempty"`
	bug.Pattern
	Intermittent bool `json:"intermittent,omitempty"`
}

func (f *expectationsFile) migrate(name string, root *yaml.Node) {
	warn := func(set bool, field, advice string) {
		if key, _ := yamlfile.Member(root, field); set && key != nil {
			f.warnings = append(f.warnings, fmt.Sprintf("%s:%d: %s has no effect in a file; %s", name, key.Line, field, advice))
		}
	}
	warn(f.FailOnUnexpectedPass, "failOnUnexpectedPass", "use the flag --fail-on-unexpected-pass")
	warn(f.BuiltIn, "builtIn", "remove it")
	for field, value := range map[string]any{"seed": &f.Seed, "catalogue": &f.Catalogue} {
		if stored, ok := f.Run[field]; ok {
			warn(json.Unmarshal(stored, value) != nil, earlierRunField, "its "+field+" must be a number")
		}
	}
}

func (e *fileEntry) earlierProblems() (problems []error) {
	if e.Failures != nil && (e.Typed() || e.Check != "") {
		problems = append(problems, errors.New("an entry with failures has no conditions of its own; remove them"))
	}
	for _, f := range ptr.Deref(e.Failures, nil) {
		if f.Check == "" || spec.Default().Get(cmp.Or(f.Requirement, e.Requirement)) == nil {
			problems = append(problems, errors.New("each of the failures needs a check, and a requirement that exists"))
		}
		problems = append(problems, f.Problems()...)
	}
	return problems
}

// isEarlier reports whether the entry has fields or settings that no longer exist.
func (e *fileEntry) isEarlier() bool {
	return e.Failures != nil || e.earlierEntryFields != earlierEntryFields{} || e.When != e.When.Defined()
}

// acceptsNothing reports whether x comes from an earlier entry that names no check. It keeps its reason for the checks that Baseline adds.
func (x *Expectation) acceptsNothing() bool { return x.Listed && x.Checks == "" }

// migrated returns the entries of the current format that the entry stands for: at least one, and each with its reason.
func (e *fileEntry) migrated() (all []Expectation) {
	if !e.isEarlier() {
		return []Expectation{e.Expectation}
	}
	plain := e.Expectation
	plain.earlierEntryFields, plain.Pattern, plain.Check, plain.Checks = earlierEntryFields{}, bug.Pattern{}, "", ""
	add := func(id spec.ID, pattern bug.Pattern) {
		x := plain
		if x.Requirement, x.Pattern = id, pattern; !slices.Contains(all, x) {
			all = append(all, x)
		}
	}
	steady, intermittent := bug.SetOf(e.Checks, checksOfBlocks(e.Blocks)), bug.Set("")
	switch {
	case e.Failures != nil:
	case e.earlierEntryFields == earlierEntryFields{Blocks: e.Blocks} && e.When == e.When.Defined():
		described := e.Expectation
		described.Blocks = ""
		all = append(all, described)
	default:
		steady = bug.SetOf(steady, bug.SetOf(e.checksByPattern()...))
	}
	for _, f := range ptr.Deref(e.Failures, nil) {
		switch id := cmp.Or(f.Requirement, e.Requirement); {
		case !isMust(id):
			add(id, bug.Pattern{})
		case f.Check == "invariants" || f.Check == "searches":
			add(id, f.Pattern)
		case f.Intermittent && !e.Intermittent:
			intermittent = bug.SetOf(intermittent, bug.Set(f.Check))
		default:
			steady = bug.SetOf(steady, bug.Set(f.Check))
		}
	}
	intermittent = bug.SetOf(slices.DeleteFunc(intermittent.List(), steady.Has)...)
	for i, checks := range []bug.Set{intermittent, steady} {
		if x := plain; checks != "" {
			x.Checks, x.Intermittent = checks, x.Intermittent || i == 0
			all = slices.Insert(all, 0, x)
		}
	}
	if all == nil {
		plain.Listed = true
		return []Expectation{plain}
	}
	return all
}

// checksOfBlocks replaces each requirement by the IDs of its checks.
func checksOfBlocks(blocks bug.Set) bug.Set {
	var ids []string
	for _, id := range blocks.List() {
		titles, isRequirement := checkid.Listed()[spec.ID(id)]
		if !isRequirement {
			ids = append(ids, id)
		}
		for i, title := range titles {
			if title != "" {
				ids = append(ids, fmt.Sprintf("%s-%d", id, i+1))
			}
		}
	}
	return bug.SetOf(ids...)
}

// checksByPattern returns the ID of the check that the entry is limited to, if that is one check.
func (e *fileEntry) checksByPattern() []string {
	if names := append(e.rewordedChecks(), e.Check); len(names) <= 2 && checkid.Of(names[0]) != names[0] {
		return []string{checkid.Of(names[0])}
	}
	return nil
}

// rewordedChecks returns the checks that the entry's pattern matched under an earlier title.
func (x *Expectation) rewordedChecks() (names []string) {
	if !x.Own || x.Check == "" {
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
