package main

import (
	"strings"
	"testing"
)

func TestOnlyCountsAboveTheToleranceExceedTheBudget(t *testing.T) {
	budget := usageCounts{"proxy": {"requests": 1000, "pods": 100}, racingGroup: {"requests": 1000}}
	for name, c := range map[string]struct {
		used     usageCounts
		exceeded bool
	}{
		"within the tolerance": {usageCounts{"proxy": {"requests": 1020, "pods": 100}}, false},
		"less":                 {usageCounts{"proxy": {"requests": 1, "pods": 1}}, false},
		"above the tolerance":  {usageCounts{"proxy": {"requests": 1021, "pods": 100}}, true},
		"one more pod":         {usageCounts{"proxy": {"requests": 1000, "pods": 101}}, true},
		"racing checks":        {usageCounts{racingGroup: {"requests": 2000}}, false},
		"a new suite":          {usageCounts{"other": {"requests": 1}}, true},
	} {
		var table strings.Builder
		if got := compareWithBudget(&table, c.used, budget); got != c.exceeded || strings.Contains(table.String(), "OVER BUDGET") != c.exceeded {
			t.Errorf("%s: exceeded is %t\n%s", name, got, &table)
		}
	}
}
