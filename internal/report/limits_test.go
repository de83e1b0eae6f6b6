package report

import (
	"fmt"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
)

func TestCountsAreLimited(t *testing.T) {
	list := func(item string, n int) string { return "[" + strings.Repeat(item+",", n-1) + item + "]" }
	for want, checks := range map[string]string{
		"more than 20000 entries":    list("{}", maxTopLevelListLength+1),
		"more than 100000 entries":   `[{"evidence":` + list("null", maxListLength+1) + "}]",
		"JSON values":                list(`{"evidence":`+list("{}", 1000)+"}", 1000),
		"levels deep":                strings.Repeat("[", 100),
		"more than 200 requirements": `[{"requirements":` + list(`"alloc-unique"`, maxItemsPerCheck+1) + "}]",
		"has no requirement":         list(`{"check":"\",[{"}`, maxTopLevelListLength), // this input is within the size limits
	} {
		if _, err := Decode([]byte(`{"schemaVersion":2,"checks":` + checks + "}")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

// BenchmarkDecode reads reports of the usual size and of ten times that, in which one requirement in five fails.
func BenchmarkDecode(b *testing.B) {
	for _, n := range []int{1000, 10_000} {
		var results []result.Result
		for i := range n {
			at, verdict := i%len(spec.Default().Requirements), result.Conformant
			if at%5 == 0 {
				verdict = result.NonConformant
			}
			r := resultOf(spec.Default().Requirements[at].ID, fmt.Sprint(i), verdict)
			r.Uses = []string{spec.FeatureNodePort}
			results = append(results, r)
		}
		data := asJSON(Build(Run{}, results))
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if _, err := Decode(data); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
