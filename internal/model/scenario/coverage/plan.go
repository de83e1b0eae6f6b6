package coverage

import (
	_ "embed" // for the plan
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/service-conformance/conformance/internal/model/scenario"
)

//go:generate go run ./generate plan.txt

// planFile is the output of Generate. It is stored, so that scenarios and check names are the same in every run.
//
//go:embed plan.txt
var planFile string

// Kind identifies what a Group covers.
type Kind string

// The kinds of group. Provisioned updates are probed through the implementation's own load balancer.
const (
	Update      Kind = "update of"
	Provisioned Kind = "load balancer update of"
	Pairs       Kind = "pairs"
	Triples     Kind = "triples"
)

// Group is the set of planned scenarios (rows of plan.txt) that one check runs.
type Group struct {
	Kind Kind
	// Subject is the name of the updated dimension, or a serial number.
	Subject         string
	text            string
	earlierRowCount int
}

// Name returns the group's unique name, which changes only if the plan is regenerated.
func (g *Group) Name() string { return string(g.Kind) + " " + g.Subject }

// Dimension returns the updated dimension, or nil.
func (g *Group) Dimension() *Dimension {
	if i := dimensionIndex(g.Subject); i >= 0 {
		return &Dimensions[i]
	}
	return nil
}

func dimensionIndex(name string) int {
	return slices.IndexFunc(Dimensions[:], func(d Dimension) bool { return d.Name == name })
}

// Plan returns the groups of the stored plan.
var Plan = sync.OnceValue(func() (groups []Group) {
	rows := 0
	for _, section := range strings.Split(planFile, "\n[")[1:] {
		name, text, _ := strings.Cut(section, "]\n")
		space := strings.LastIndex(name, " ")
		groups = append(groups, Group{Kind(name[:space]), name[space+1:], strings.TrimSpace(text), rows})
		rows += strings.Count(text, probeListSeparator)
	}
	return groups
})

// Rows parses the group's lines of plan.txt. An error means that the file is out of date with Dimensions.
func (g *Group) Rows() (rows []Row, err error) {
	for line := range strings.SplitSeq(g.text, "\n") {
		r, err := parseRow(line)
		if err != nil {
			return nil, fmt.Errorf("%s in plan.txt: %w; run make plan", g.Name(), err)
		}
		r.serial = g.earlierRowCount + len(rows) + 1
		rows = append(rows, r)
	}
	return rows, nil
}

// A row is "VALUES | PROBES", or "VALUES -> VALUES | PROBES" for an update.
const (
	updateSeparator    = " -> "
	probeListSeparator = " | "
	probeSeparator     = "; "
)

func (r *Row) String() string {
	text := r.values.String()
	if r.before != nil {
		text = r.before.String() + updateSeparator + text
	}
	var probes []string
	for _, p := range r.probes {
		probe := fmt.Sprint(p.From, " ", p.Node, " ", strings.ReplaceAll(string(p.To), " ", "-"), " ", p.At, p.Port, p.Family)
		for _, flag := range probeFlags(&p) {
			if *flag.set {
				probe += flag.name
			}
		}
		probes = append(probes, probe)
	}
	return text + probeListSeparator + strings.Join(probes, probeSeparator)
}

type probeFlag struct {
	name string
	set  *bool
}

func probeFlags(p *scenario.Probe) []probeFlag {
	return []probeFlag{{" former", &p.Former}, {" unconnected", &p.Unconnected}, {" flow", &p.Flow}}
}

const allDefaultsRowText = "defaults"

func (a chosenValues) String() string {
	var values []string
	for i, chosen := range a {
		if chosen != 0 {
			values = append(values, Dimensions[i].Name+"="+Dimensions[i].values[chosen-1].name)
		}
	}
	if values == nil {
		return allDefaultsRowText
	}
	return strings.Join(values, " ")
}

func parseRow(line string) (r Row, err error) {
	values, probes, _ := strings.Cut(line, probeListSeparator)
	if before, after, ok := strings.Cut(values, updateSeparator); ok {
		r.before, values = &chosenValues{}, after
		if err := r.before.parse(before); err != nil {
			return r, err
		}
	}
	for text := range strings.SplitSeq(probes, probeSeparator) {
		var p scenario.Probe
		if _, err := fmt.Sscan(text, &p.From, &p.Node, &p.To, &p.At, &p.Port, &p.Family); err != nil {
			return r, fmt.Errorf("probe %q: %w", text, err)
		}
		p.To = scenario.To(strings.ReplaceAll(string(p.To), "-", " "))
		for _, flag := range probeFlags(&p) {
			*flag.set = strings.Contains(text, flag.name)
		}
		r.probes = append(r.probes, p)
	}
	return r, r.values.parse(values)
}

func (a *chosenValues) parse(text string) error {
	for field := range strings.FieldsSeq(strings.TrimPrefix(text, allDefaultsRowText)) {
		name, valueName, _ := strings.Cut(field, "=")
		i := dimensionIndex(name)
		if i < 0 || Dimensions[i].valueNumber(valueName) == 0 {
			return fmt.Errorf("unknown value %q", field)
		}
		a[i] = Dimensions[i].valueNumber(valueName)
	}
	return nil
}

// valueNumber returns the 1-based position of the value called name in d.values, or 0 (the default) if there is no such value.
func (d *Dimension) valueNumber(name string) uint8 {
	return uint8(1 + slices.IndexFunc(d.values, func(v dimensionValue) bool { return v.name == name }))
}
