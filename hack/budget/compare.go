package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"text/tabwriter"
)

// compareWithBudget prints the counts beside the budget, and reports whether any count exceeds its budget by more than the tolerance.
func compareWithBudget(out io.Writer, used, budget usageCounts) (exceeded bool) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "group\tquantity\tused\tbudget\ttolerance\t")
	for _, group := range slices.Sorted(maps.Keys(used)) {
		for _, q := range quantities {
			got, counted := used[group][q.name]
			if !counted {
				continue
			}
			allowed := budget[group][q.name]
			tolerance := q.tolerance
			if group == racingGroup {
				tolerance = q.racingTolerance
			}
			slack, note := allowed*tolerance/100, ""
			switch {
			case got > allowed+slack:
				exceeded, note = true, "OVER BUDGET"
			case got < allowed-slack:
				note = "the budget can be lowered"
			}
			fmt.Fprintf(table, "%s\t%s\t%d\t%d\t%d%%\t%s\n", group, q.name, got, allowed, tolerance, note)
		}
	}
	_ = table.Flush() // ignore a write error, because the table is only informational
	return exceeded
}
