package plan

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
)

// savedStep is a Step in the file of a finding. Users keep those files, so the names of kinds, changes, verbs, obstacles and sources must keep their meaning.
type savedStep struct {
	Service int `json:"service"`
	// Create is the kind of a new Service. Otherwise the step makes the Changes.
	Create      string   `json:"create,omitempty"`
	Terminating bool     `json:"terminating,omitempty"`
	Options     bool     `json:"options,omitempty"`
	Changes     []string `json:"changes,omitempty"`
	Verb        Verb     `json:"verb"`
	Obstacle    string   `json:"obstacle,omitempty"`
	Values      string   `json:"values,omitempty"`
	Rival       int      `json:"rival,omitempty"`
}

var (
	obstacleNames = []string{
		None: "", DryRun: "dry run", InvalidField: "invalid field", PortInUse: "port in use", StaleVersion: "stale resourceVersion", WrongUID: "another UID",
		StatusOnly: "status subresource", OtherManager: "another manager",
	}
	sourceNames = []string{FreshValues: "", ReleasedValues: "released", HeldValues: "held"}
)

// historyChanges lists every change that a history can make. A new one that repeats a name must come after the others of that name.
var historyChanges = slices.Concat(Changes, Options, optionChanges, []*Change{addFinalizerChange, requestAllValuesChange}, unstoredChanges,
	validEdgeChanges, validTextChanges, validFieldValueChanges)

// savedNames gives each of historyChanges a unique name. A name that occurs again gets a number.
var savedNames = sync.OnceValue(func() (names []string) {
	count := map[string]int{}
	for _, c := range historyChanges {
		name := c.Name
		if count[name]++; count[name] > 1 {
			name = fmt.Sprintf("%s (%d)", name, count[name])
		}
		names = append(names, name)
	}
	return names
})

func (s Step) saved() savedStep {
	out := savedStep{Service: s.Service, Options: s.Options, Verb: s.Verb, Obstacle: obstacleNames[s.Obstacle], Values: sourceNames[s.Source], Rival: s.Turn}
	if s.Kind == nil {
		for _, part := range s.Change.Parts() {
			out.Changes = append(out.Changes, savedNames()[slices.Index(historyChanges, part)])
		}
	} else if out.Create = s.Kind.Name; s.Kind.live != nil {
		out.Create, out.Terminating = s.Kind.live.Name, true
	}
	return out
}

// MarshalJSON implements json.Marshaler.
func (s Step) MarshalJSON() ([]byte, error) { return json.Marshal(s.saved()) }

// ParseHistory reads the steps of a finding.
func ParseHistory(data []byte) (steps []Step, err error) {
	var saved []savedStep
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&saved); err != nil {
		return nil, err
	}
	for i, s := range saved {
		step, err := s.step()
		if err != nil {
			return nil, fmt.Errorf("step %d: %w", i+1, err)
		}
		steps = append(steps, step)
	}
	if len(steps) == 0 {
		return nil, errors.New("it has no step")
	}
	return steps, nil
}

func (s *savedStep) step() (step Step, err error) {
	step = Step{Service: s.Service, Source: Source(slices.Index(sourceNames, s.Values))}
	step.Case = Case{Change: AddLabel, Verb: s.Verb, Obstacle: Obstacle(slices.Index(obstacleNames, s.Obstacle)), Options: s.Options, Turn: s.Rival, AnyRival: true}
	var parts []*Change
	for _, name := range s.Changes {
		i := slices.Index(savedNames(), name)
		if i < 0 || len(s.Changes) > 1 && (historyChanges[i].Invalid || !slices.Contains(historyChanges[i].Verbs(), Update)) {
			return step, fmt.Errorf("the change %q is unknown, or cannot be combined with others", name)
		}
		parts = append(parts, historyChanges[i])
	}
	switch kind := slices.IndexFunc(historyKinds, func(k *Kind) bool { return k.Name == s.Create }); {
	case kind >= 0 && parts == nil && s.Terminating:
		step.Kind = historyKinds[kind].terminating()
	case kind >= 0 && parts == nil:
		step.Kind = historyKinds[kind]
	case s.Create == "" && parts != nil:
		step.Change = Compose(parts...)
	default:
		return step, errors.New("it needs either changes, or a known kind of Service to create")
	}
	if slices.ContainsFunc(dryRunChanges, step.Change.Includes) && step.Obstacle != DryRun {
		return step, errors.New("its change must be a dry run")
	}
	if s.Service < 0 || s.Service >= HistoryServices || s.Rival < 0 || step.Obstacle < 0 || step.Source < 0 || !slices.Contains(step.Change.Verbs(), s.Verb) {
		return step, errors.New("its service, verb, obstacle, values or rival is not valid")
	}
	return step, nil
}
