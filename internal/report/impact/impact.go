// Package impact says what the differences between two reports mean for the users of Services: by field, or for each of their own
// Services. Start with Of, or with ByField.
package impact

import (
	"cmp"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result/title"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// Impact is the JSON form of `report diff --services`.
type Impact struct {
	// Services counts those that were read, and Affected those that a change names.
	Services int      `json:"services"`
	Affected int      `json:"affected"`
	Changes  []Change `json:"changes"`
	Untested []Gap    `json:"untested"`
	Notes    []string `json:"notes"`
}

// Selection says which Services something applies to.
type Selection struct {
	// Field is what selects them. It is empty if AnyService is set, and so is Services.
	Field      string   `json:"field,omitempty"`
	AnyService bool     `json:"anyService"`
	Services   []string `json:"services"`
}

// Change is one difference between the implementations.
type Change struct {
	// Kind is that of a report.Difference. Only a bug has a Level.
	Kind        string     `json:"kind"`
	Title       string     `json:"title"`
	Requirement spec.ID    `json:"requirement,omitempty"`
	Level       spec.Level `json:"level,omitempty"`
	Selection
}

// Gap lists the requirements about one field of which the new report says nothing.
type Gap struct {
	Reason       string    `json:"reason"`
	Requirements []spec.ID `json:"requirements"`
	Selection
}

// Of matches the differences between two reports with the Services.
func Of(old, now *report.Report, services *Services) *Impact {
	m := &Impact{Changes: []Change{}, Untested: []Gap{}, Notes: append([]string{}, report.ComparisonNotes(old, now)...)}
	m.Services = len(services.matching(nil))
	var affected []string
	for _, d := range report.Differences(old, now) {
		m.addChanges(d, services)
	}
	for i := range m.Changes {
		affected = append(affected, m.Changes[i].Services...)
	}
	m.Affected = len(sortedSet(affected))
	slices.SortStableFunc(m.Changes, compareChanges)
	spots, suites := report.BlindSpots(old, now)
	for _, spot := range spots {
		m.addGap(spot, services)
	}
	for i := range m.Untested {
		m.Untested[i].Services = sortedSet(m.Untested[i].Services)
	}
	slices.SortStableFunc(m.Untested, func(a, b Gap) int { return cmp.Compare(fieldOrder(a.Field), fieldOrder(b.Field)) })
	if len(suites) > 0 {
		m.Notes = append(m.Notes, "the new report lacks these tests of the API server: "+plaintext.List(suites))
	}
	return m
}

// addChanges lists each Service under the first title of the difference that applies to it, and under each distinct one. What any Service
// can meet is listed without names.
func (m *Impact) addChanges(d report.Difference, services *Services) {
	named, general := map[string]bool{}, false
	for _, t := range d.Titles {
		c, names := changeOf(d.Kind, t), services.matching(t.Services)
		if c.AnyService {
			if len(names) > 0 && (!general || t.Distinct) {
				m.add(c)
				general = true
			}
			continue
		}
		c.Services = slices.DeleteFunc(names, func(name string) bool { return named[name] && !t.Distinct })
		for _, name := range c.Services {
			named[name] = true
		}
		if len(c.Services) > 0 {
			m.add(c)
		}
	}
}

// add adds a change, or its Services to an earlier one that reads the same.
func (m *Impact) add(c Change) {
	if i := slices.IndexFunc(m.Changes, c.readsLike); i >= 0 {
		m.Changes[i].Services = sortedSet(append(m.Changes[i].Services, c.Services...))
	} else {
		m.Changes = append(m.Changes, c)
	}
}

func (c *Change) readsLike(other Change) bool {
	return c.Kind == other.Kind && c.Title == other.Title && c.Level == other.Level && c.AnyService == other.AnyService
}

func (m *Impact) addGap(spot report.BlindSpot, services *Services) {
	about := title.About(spot.Requirement)
	names, s := services.matching(about), selectionOf(about)
	if len(names) == 0 {
		return
	}
	i := slices.IndexFunc(m.Untested, func(g Gap) bool { return g.Field == s.Field && g.Reason == spot.Reason })
	if i < 0 {
		i, m.Untested = len(m.Untested), append(m.Untested, Gap{Reason: spot.Reason, Selection: s})
	}
	g := &m.Untested[i]
	g.Requirements = append(g.Requirements, spot.Requirement)
	if !g.AnyService {
		g.Services = append(g.Services, names...)
	}
}

// BreaksMust reports whether a new bug of level MUST affects a Service.
func (m *Impact) BreaksMust() bool {
	return slices.ContainsFunc(m.Changes, func(c Change) bool { return c.Kind == report.NewBug && c.Level == spec.Must })
}

// ByField returns the differences between two reports, the most serious first.
func ByField(old, now *report.Report) []Change {
	m := &Impact{}
	for _, d := range report.Differences(old, now) {
		for i, t := range d.Titles {
			if i == 0 || t.Distinct && d.Kind == report.NewBug {
				m.add(changeOf(d.Kind, t))
			}
		}
	}
	slices.SortStableFunc(m.Changes, compareChanges)
	return m.Changes
}

func changeOf(kind string, t title.Title) Change {
	c := Change{Kind: kind, Title: t.String(), Requirement: t.Requirement, Selection: selectionOf(t.Services)}
	if q := spec.Default().Get(t.Requirement); q != nil && kind != report.ChangeOfChoice {
		c.Level = q.Level
	}
	return c
}

func selectionOf(c title.Condition) Selection {
	return Selection{Field: c.Field(), AnyService: c.Field() == "", Services: []string{}}
}

func compareChanges(a, b Change) int { return cmp.Compare(a.rank(), b.rank()) }

// rank orders changes by how much they matter. A declared choice affects every Service that it names, and a SHOULD often only some.
func (c *Change) rank() int {
	switch {
	case c.Kind == report.FixedBug:
		return 4
	case c.Level == spec.Must:
		return 0
	case c.Kind == report.ChangeOfChoice:
		return 1
	case c.AnyService:
		return 3
	}
	return 2
}

// fieldOrder is a sort key that puts what applies to any Service last.
func fieldOrder(field string) string { return cmp.Or(field, "~") }

func sortedSet(names []string) []string {
	slices.Sort(names)
	return slices.Compact(names)
}
