package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/result/verdict"
)

// failureTable says which clients reached which destinations. The first cell of a row names its clients.
type failureTable struct {
	Header []string
	Rows   [][]tableCell
}

type tableCell struct {
	Text  string
	Wrong bool
}

// Bounds of a table.
const (
	tableRows    = 9
	tableColumns = 6
	tableKeys    = 3
)

func clientLabel(p *verdict.Place) string {
	label := onNode(p.Kind, p.Node)
	switch {
	case p.Kind == verdict.FromExternal && p.Node != "":
		label = "external client via " + p.Node
	case p.Kind == verdict.FromExternal:
		label = "external client"
	case p.Kind == verdict.FromNode:
		label = "host network of " + p.Node
	}
	return label + inParens(p.Detail)
}

// destinationLabel names a destination without its address.
func destinationLabel(p *verdict.Place) string {
	label := cmp.Or(p.Kind, verdict.ToClusterIP)
	if strings.HasPrefix(p.Address, "[") {
		label = "IPv6 " + label
	}
	if p.Protocol != "TCP" {
		label = strings.TrimSpace(p.Protocol + " " + label)
	}
	return onNode(label, p.Node)
}

// addressOf says where a destination is, and whose.
func addressOf(p *verdict.Place) string {
	text := destinationLabel(p)
	if p.Name != "" {
		text += " of " + p.Name
	}
	return text + ", " + p.Address + inParens(p.Detail)
}

// tableOf returns the table of the cases of traffic, and the facts that explain it. With one destination, it has a row
// for each client and what was expected. With several, it has a column for each.
func tableOf(cases []verdict.Case) (*failureTable, []detail) {
	var clients, destinations []verdict.Place
	for _, c := range cases {
		if c.Client.Name = ""; !slices.Contains(clients, c.Client) {
			clients = append(clients, c.Client)
		}
		if !slices.Contains(destinations, c.Destination) {
			destinations = append(destinations, c.Destination)
		}
	}
	t, total := &failureTable{}, len(destinations)
	var facts []detail
	if total == 1 {
		t.Header = []string{"to " + addressOf(&destinations[0]), "expected", "observed"}
		for _, c := range cases {
			t.add(c.Client, []tableCell{{Text: described(&c.Expected)}, {described(&c.Observed), !c.Met}})
		}
	} else {
		destinations = wrongOnesFirst(destinations, tableColumns, func(to verdict.Place) bool {
			return slices.ContainsFunc(cases, func(c verdict.Case) bool { return c.Destination == to && !c.Met })
		})
		facts = t.matrix(cases, clients, destinations)
	}
	rows := len(t.Rows)
	t.Rows = wrongOnesFirst(t.Rows, tableRows, func(row []tableCell) bool { return slices.ContainsFunc(row, func(c tableCell) bool { return c.Wrong }) })
	if rows > len(t.Rows) || total > len(destinations) {
		facts = addFact(facts, "Note", fmt.Sprintf("the table shows %d of %d rows and %d of %d destinations; report.json has more", len(t.Rows), rows, len(destinations), total))
	}
	return t, facts
}

// wrongOnesFirst returns at most limit items in their order. It drops those that are right first.
func wrongOnesFirst[T any](items []T, limit int, wrong func(T) bool) []T {
	for i := len(items) - 1; i >= 0 && len(items) > limit; i-- {
		if !wrong(items[i]) {
			items = slices.Delete(items, i, i+1)
		}
	}
	return items[:min(len(items), limit)]
}

// add adds a row, unless another client in the same place has an equal one.
func (t *failureTable) add(client verdict.Place, cells []tableCell) {
	label := clientLabel(&client)
	client.Detail = ""
	if !slices.ContainsFunc(t.Rows, func(row []tableCell) bool { return row[0].Text == clientLabel(&client) && slices.Equal(row[1:], cells) }) {
		t.Rows = append(t.Rows, append([]tableCell{{Text: label}}, cells...))
	}
}

// matrix fills the table with a cell for each client and destination. A wrong one has a key, which a fact explains.
func (t *failureTable) matrix(cases []verdict.Case, clients, destinations []verdict.Place) (facts []detail) {
	t.Header = []string{"client"}
	several := slices.ContainsFunc(destinations, func(to verdict.Place) bool { return to.Name != destinations[0].Name })
	for _, to := range destinations {
		header := destinationLabel(&to)
		if several && to.Name != "" {
			header += " of " + to.Name
		}
		t.Header = append(t.Header, strings.TrimSpace(header+"\n"+to.Address+" "+to.Detail))
	}
	var kinds []string
	for _, client := range clients {
		cells := slices.Repeat([]tableCell{{Text: "-"}}, len(destinations))
		for _, c := range cases {
			k := slices.Index(destinations, c.Destination)
			if c.Client.Name = ""; c.Client != client || k < 0 || cells[k].Wrong {
				continue
			}
			if c.Met {
				if cells[k].Text = "ok"; len(c.Observed.Results) > 0 && c.Observed.Results[0].Backend == "" {
					result, _, _ := strings.Cut(c.Observed.Results[0].Result, ",")
					cells[k].Text += inParens(result)
				}
				continue
			}
			kind := c.Expected.Text + c.Observed.Text
			for _, r := range c.Observed.Results {
				kind += fmt.Sprint(r.Result, r.Backend, r.Port)
			}
			key := slices.Index(kinds, kind)
			if key < 0 {
				key, kinds = len(kinds), append(kinds, kind)
				facts = addFact(facts, fmt.Sprint("wrong ", key+1), "expected "+described(&c.Expected), "observed "+described(&c.Observed))
			}
			if cells[k] = (tableCell{"wrong", true}); key < tableKeys {
				cells[k].Text += fmt.Sprint(" ", key+1)
			}
		}
		if slices.ContainsFunc(cells, func(c tableCell) bool { return c.Text != "-" }) {
			t.add(client, cells)
		}
	}
	return facts[:min(len(facts), tableKeys)]
}
