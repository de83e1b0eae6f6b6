package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/report/words"
)

type histogram struct {
	*TimeToConsistency
	Bars    []histogramBar
	Words   string
	Summary words.Phrase
}

type histogramBar struct {
	X, Height, Y int
	Count        int
	Label        string
}

// histogramBarBounds are the upper bounds of the bars, in seconds. A final bar holds all longer times.
var histogramBarBounds = []float64{0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 30}

const (
	barWidth  = 56
	barHeight = 120
)

func (r *Report) histogram() *histogram {
	if r.TimeToConsistency == nil {
		return nil
	}
	counts := make([]int, len(histogramBarBounds)+1)
	for _, seconds := range r.consistencySeconds() {
		at, _ := slices.BinarySearch(histogramBarBounds, seconds)
		counts[at]++
	}
	t := r.TimeToConsistency
	h := &histogram{TimeToConsistency: t, Summary: words.Say("times-summary", t.Changes, formatTwoDecimalSeconds(t.P50), formatTwoDecimalSeconds(t.P99), formatTwoDecimalSeconds(t.Max))}
	most := max(1, slices.Max(counts))
	var texts []string
	for i, n := range counts {
		label := fmt.Sprintf("> %g s", histogramBarBounds[len(histogramBarBounds)-1])
		if i < len(histogramBarBounds) {
			label = fmt.Sprintf("≤ %g s", histogramBarBounds[i])
		}
		height := n * barHeight / most
		if n > 0 {
			height = max(height, 2)
			texts = append(texts, fmt.Sprintf("%s: %d", label, n))
		}
		h.Bars = append(h.Bars, histogramBar{X: i * barWidth, Height: height, Y: barHeight - height, Count: n, Label: label})
	}
	h.Words = strings.Join(texts, ", ")
	return h
}

func formatTwoDecimalSeconds(seconds float64) string { return fmt.Sprintf("%.2f s", seconds) }
