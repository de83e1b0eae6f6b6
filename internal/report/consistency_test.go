package report

import (
	"testing"

	"github.com/service-conformance/conformance/internal/result"
)

func TestTimeToConsistencyIsByNearestRankAndOfTrafficOnly(t *testing.T) {
	traffic := result.Result{Suite: "proxy"}
	for i := range 200 {
		traffic.Convergence = append(traffic.Convergence, result.Convergence{Seconds: float64(200 - i)})
	}
	other := result.Result{Suite: "allocation", Convergence: []result.Convergence{{Seconds: 1000}}}
	got := Build(Run{}, []result.Result{other, traffic}).TimeToConsistency
	if got == nil || *got != (TimeToConsistency{Changes: 200, P50: 100, P99: 198, Max: 200}) {
		t.Errorf("got %+v", got)
	}
	if got := Build(Run{}, []result.Result{other}).TimeToConsistency; got != nil {
		t.Errorf("without traffic: %+v", got)
	}
}
