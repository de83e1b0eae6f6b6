package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/result/verdict"
)

// failureTable shows which clients reached which destinations. The first cell of a row names its clients.
type failureTable struct {
	Header []string
	Rows   [][]tableCell
	// Legend explains the wrong cells.
	Legend []detail
	// destination describes where the traffic went, if all cases have the same destination.
	destination string
}

type tableCell struct {
	Text  string
	Wrong bool
}

// If a backend answered at most maxProbesForRandomBackend probes, load balancing chose it by chance, so its name says nothing about the bug.
const maxProbesForRandomBackend = 2

func clientLabel(p *verdict.Place) string {
	label := withNodeSuffix(p.Kind, p.Node)
	switch {
	case p.Kind == verdict.FromExternal && p.Node != "":
		label = "external via " + p.Node
	case p.Kind == verdict.FromExternal:
		label = "external client"
	case p.Kind == verdict.FromNode:
		label = "host " + p.Node
	}
	return shortenNames(label) + parenthesizedSuffix(p.Detail)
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
	return withNodeSuffix(label, p.Node)
}

func describeDestination(p *verdict.Place) string {
	text := destinationLabel(p)
	if p.Name != "" {
		text += " of " + p.Name
	}
	return text + ", " + p.Address + parenthesizedSuffix(p.Detail)
}

// newFailureTable returns a table of probe results by client. With one destination, each row has a client and its expected and observed results. With several,
// each destination has a column.
func newFailureTable(cases []verdict.Case, b displayLimits) *failureTable {
	var clients, destinations []verdict.Place
	for _, c := range cases {
		c.Client.Name = ""
		if !slices.Contains(clients, c.Client) {
			clients = append(clients, c.Client)
		}
		if !slices.Contains(destinations, c.Destination) {
			destinations = append(destinations, c.Destination)
		}
	}
	t, columns := &failureTable{}, 0
	if len(destinations) == 1 {
		t.destination, t.Header = "to the "+describeDestination(&destinations[0]), []string{"client", "expected", "observed"}
		t.fillClientRows(cases)
	} else {
		columns = t.fillMatrix(cases, clients, destinations, b)
	}
	if rows := len(t.Rows); rows > b.rows || columns > b.columns {
		t.Rows = truncateKeepingWrong(t.Rows, b.rows, hasWrongCell)
		t.Legend = appendDetail(t.Legend, "Note", "the table shows only some of the clients or destinations; report.json has more")
	}
	return t
}

// minClientsToMerge is the minimum number of similar clients with the same result that are merged into one row.
const minClientsToMerge = 3

// fillClientRows fills the table with a row for each client of one destination.
func (t *failureTable) fillClientRows(cases []verdict.Case) {
	type kind struct {
		client             verdict.Place
		expected, observed string
		met                bool
	}
	kindOf := func(c *verdict.Case) kind {
		return kind{verdict.Place{Kind: c.Client.Kind, Node: c.Client.Node}, c.Expected.Text, c.Facts.Observed, c.Met}
	}
	alike, shown := map[kind]int{}, map[kind]bool{}
	for i := range cases {
		alike[kindOf(&cases[i])]++
	}
	for i := range cases {
		c := &cases[i]
		k, cells := kindOf(c), []tableCell{{Text: shortenNames(observationText(&c.Expected))}, {observationText(&c.Observed), !c.Met}}
		switch {
		case alike[k] < minClientsToMerge || !c.Met && k.observed == "": // without a recorded kind of wrong result, as in old reports, rows cannot merge
			t.addRowIfNew(c.Client, cells)
		case !shown[k]:
			shown[k] = true
			t.Rows = append(t.Rows, append([]tableCell{{Text: fmt.Sprintf("%s (1 of %d alike)", clientLabel(&k.client), alike[k])}}, cells...))
		}
	}
}

func hasWrongCell(cells []tableCell) bool {
	return slices.ContainsFunc(cells, func(c tableCell) bool { return c.Wrong })
}

// truncateKeepingWrong returns at most limit items in their original order. It drops correct items before wrong ones.
func truncateKeepingWrong[T any](items []T, limit int, wrong func(T) bool) []T {
	for i := len(items) - 1; i >= 0 && len(items) > limit; i-- {
		if !wrong(items[i]) {
			items = slices.Delete(items, i, i+1)
		}
	}
	return items[:min(len(items), limit)]
}

// addRowIfNew appends a row for the client, unless a client of the same kind on the same node already has an equal row.
func (t *failureTable) addRowIfNew(client verdict.Place, cells []tableCell) {
	label := clientLabel(&client)
	client.Detail = ""
	if !slices.ContainsFunc(t.Rows, func(row []tableCell) bool { return row[0].Text == clientLabel(&client) && slices.Equal(row[1:], cells) }) {
		t.Rows = append(t.Rows, append([]tableCell{{Text: label}}, cells...))
	}
}

type tableColumn struct {
	to    verdict.Place
	cells []tableCell
}

// fillMatrix fills the table with a cell for each client and destination. A failed cell has a number, which the legend explains. It returns
// the number of columns that the table would have without the limit b.columns.
func (t *failureTable) fillMatrix(cases []verdict.Case, clients, destinations []verdict.Place, b displayLimits) int {
	var kinds []string
	cell := func(c *verdict.Case) tableCell {
		if c.Met && len(c.Observed.Results) > 0 && c.Observed.Results[0].Backend == "" {
			result, _, _ := strings.Cut(c.Observed.Results[0].Result, ",") // drop the body of an HTTP response
			return tableCell{Text: "ok" + parenthesizedSuffix(result)}
		} else if c.Met {
			return tableCell{Text: "ok"}
		}
		var results []string
		for _, r := range c.Observed.Results {
			if r.Count <= maxProbesForRandomBackend || len(c.Observed.Results) > 1 { // chance chose the backend, so ignore it when grouping
				r.Backend = ""
			}
			results = append(results, fmt.Sprint(r.Result, r.Port, r.Backend))
		}
		kind := fmt.Sprint(c.Expected.Text, c.Observed.Text, slices.Compact(slices.Sorted(slices.Values(results))))
		if !slices.Contains(kinds, kind) && len(kinds) < b.legendEntries {
			kinds = append(kinds, kind)
			t.Legend = appendDetail(t.Legend, fmt.Sprint("wrong ", len(kinds)), "expected: "+observationText(&c.Expected), "observed (first cell): "+observationText(&c.Observed))
		}
		if key := slices.Index(kinds, kind); key >= 0 {
			return tableCell{fmt.Sprint("wrong ", key+1), true}
		}
		return tableCell{"wrong", true}
	}
	var columns []tableColumn
	for _, to := range destinations {
		column := tableColumn{to, slices.Repeat([]tableCell{{Text: "-"}}, len(clients))}
		for _, c := range cases {
			c.Client.Name = ""
			if k := slices.Index(clients, c.Client); c.Destination == to && !column.cells[k].Wrong {
				column.cells[k] = cell(&c)
			}
		}
		if k := slices.IndexFunc(columns, func(other tableColumn) bool {
			other.to.Protocol = to.Protocol
			return other.to == to && slices.Equal(other.cells, column.cells)
		}); k >= 0 {
			columns[k].to.Protocol += "+" + to.Protocol
		} else {
			columns = append(columns, column)
		}
	}
	total, several := len(columns), slices.ContainsFunc(destinations, func(to verdict.Place) bool { return to.Name != destinations[0].Name })
	columns, t.Header = truncateKeepingWrong(columns, b.columns, func(c tableColumn) bool { return hasWrongCell(c.cells) }), []string{"client"}
	for _, c := range columns {
		header := withNodeSuffix(cmp.Or(c.to.Kind, verdict.ToClusterIP), c.to.Node)
		if several && c.to.Name != "" {
			header += " of " + shortenNames(c.to.Name)
		}
		t.Header = append(t.Header, header+"\n"+strings.TrimSpace(c.to.Address+" "+cmp.Or(c.to.Detail, c.to.Protocol)))
	}
	for k, client := range clients {
		var cells []tableCell
		for _, c := range columns {
			cells = append(cells, c.cells[k])
		}
		if slices.ContainsFunc(cells, func(c tableCell) bool { return c.Text != "-" }) {
			t.addRowIfNew(client, cells)
		}
	}
	return total
}
