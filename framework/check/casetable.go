package check

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result"
)

// Size limits that make the table in a failure message fit on a screen.
const (
	maxTableRows          = 40
	maxListedClients      = 8
	maxListedDestinations = 6
)

// maxStableRelapses is how many times the cases may pass and then fail again before the failure message calls the result unstable.
const maxStableRelapses = 3

// tableRow is a row of the table in a failure message. It groups the clients and destinations with the same expected and observed result.
type tableRow struct {
	met                bool
	clients            []candidate.Client
	clientDetails      string // what else the clients share, such as a source port or an open connection
	destinations       []string
	expected, observed string
}

// groupIntoRows groups cases into rows. It first merges cases that differ only by client, then rows that differ only by destination.
func groupIntoRows(cases []Case, outcomes [][]candidate.Outcome) []tableRow {
	var rows []tableRow
	for i, c := range cases {
		p := c.probe()
		r := tableRow{
			met: c.Want.Met(outcomes[i]), clients: []candidate.Client{c.From}, destinations: []string{fmt.Sprintf("%s/%s%s", c.To, p.Protocol, c.Path)},
			expected: c.Want.Text, observed: describeOutcomes(outcomes[i]),
		}
		if c.SourcePort != 0 {
			r.clientDetails += fmt.Sprintf(" from port %d", c.SourcePort)
		}
		if c.Unconnected {
			r.clientDetails += " from an unconnected socket"
		}
		if c.Connection != "" {
			r.clientDetails += fmt.Sprintf(" on connection %q", c.Connection)
		}
		rows = append(rows, r)
	}
	rows = mergeRows(rows, func(a, b *tableRow) bool { return slices.Equal(a.destinations, b.destinations) }, func(into, from *tableRow) {
		if !slices.Contains(into.clients, from.clients[0]) {
			into.clients = append(into.clients, from.clients[0])
		}
	})
	return mergeRows(rows, func(a, b *tableRow) bool { return slices.Equal(a.clients, b.clients) }, func(into, from *tableRow) { into.destinations = append(into.destinations, from.destinations...) })
}

// mergeRows merges rows that have the same result and for which alike is true. join adds the later row to the earlier row, which keeps its position.
func mergeRows(rows []tableRow, alike func(a, b *tableRow) bool, join func(into, from *tableRow)) (folded []tableRow) {
	for i := range rows {
		r := &rows[i]
		k := slices.IndexFunc(folded, func(f tableRow) bool {
			return f.met == r.met && f.clientDetails == r.clientDetails && f.expected == r.expected && f.observed == r.observed && alike(&f, r)
		})
		if k < 0 {
			folded = append(folded, *r)
			continue
		}
		join(&folded[k], r)
	}
	return folded
}

// formatCaseTable formats the expected and observed results as a table, with the failed rows marked and first.
func formatCaseTable(what string, within time.Duration, relapses int, cases []Case, outcomes [][]candidate.Outcome) string {
	var b strings.Builder
	switch {
	case relapses > maxStableRelapses:
		fmt.Fprintf(&b, "after: %s\nthe expected state was reached %d times but never remained stable\n", what, relapses)
	case within > 0:
		fmt.Fprintf(&b, "after: %s\nnot met within %s\n", what, within)
	default:
		fmt.Fprintf(&b, "when: %s\nnot met\n", what)
	}
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "\tclient\tto\texpected\tobserved")
	rows := sortUnmetFirst(groupIntoRows(cases, outcomes))
	hidden := map[bool]int{} // the rows that are cut off, by whether they passed
	for i, r := range rows {
		mark := "✓"
		if !r.met {
			mark = "✗"
		}
		if i >= maxTableRows {
			hidden[r.met]++
			continue
		}
		fmt.Fprintf(w, "%s\t%s%s\t%s\t%s\t%s\n", mark, clientsText(r.clients), r.clientDetails, joinTruncated(r.destinations, maxListedDestinations), r.expected, r.observed)
	}
	w.Flush()
	if len(rows) > maxTableRows {
		fmt.Fprintf(&b, "and %d more failing rows, %d passing\n", hidden[false], hidden[true])
	}
	return strings.TrimRight(b.String(), "\n")
}

func sortUnmetFirst(rows []tableRow) []tableRow {
	slices.SortStableFunc(rows, func(a, b tableRow) int {
		switch {
		case a.met == b.met:
			return 0
		case b.met:
			return -1
		}
		return 1
	})
	return rows
}

func tableRowsForReport(cases []Case, outcomes [][]candidate.Outcome) (seen []result.CaseSeen) {
	rows := sortUnmetFirst(groupIntoRows(cases, outcomes))
	for _, r := range rows[:min(len(rows), maxTableRows)] {
		seen = append(seen, result.CaseSeen{Met: r.met, Clients: clientsText(r.clients) + r.clientDetails, To: r.destinations, Expected: r.expected, Observed: r.observed})
	}
	return seen
}

// clientsText lists clients, grouped by kind: "external client via node-1; pods a, b; hosts of node-1, node-2".
func clientsText(clients []candidate.Client) string {
	var pods, hosts, gateways, rest []string
	addresses := map[string][]string{}
	for _, c := range clients {
		switch {
		case c.Gateway != "":
			if addresses[c.Gateway] == nil {
				gateways = append(gateways, c.Gateway)
			}
			addresses[c.Gateway] = append(addresses[c.Gateway], fmt.Sprint(c.Address+1))
		case c.Node != "":
			hosts = append(hosts, c.Node)
		case c.Balanced:
			rest = append(rest, c.String())
		default:
			pods = append(pods, c.Pod.Name)
		}
	}
	for i, g := range gateways {
		switch as := addresses[g]; {
		case len(as) == 1 && as[0] == "1":
		case len(as) == 1:
			gateways[i] += " (address " + as[0] + ")"
		default:
			gateways[i] += " (addresses " + joinTruncated(as, 3) + ")"
		}
	}
	var kinds []string
	for _, kind := range []struct {
		one, several string
		names        []string
	}{{"external client via ", "external clients via ", gateways}, {"pod ", "pods ", pods}, {"host of ", "hosts of ", hosts}, {"", "", rest}} {
		switch len(kind.names) {
		case 0:
		case 1:
			kinds = append(kinds, kind.one+kind.names[0])
		default:
			kinds = append(kinds, kind.several+joinTruncated(kind.names, maxListedClients))
		}
	}
	return strings.Join(kinds, "; ")
}

func joinTruncated(words []string, most int) string {
	if len(words) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(words[:most], ", "), len(words)-most)
	}
	return strings.Join(words, ", ")
}
