package check

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/describe"
)

func podNamed(name string) candidate.Pod {
	return candidate.Pod{PodName: candidate.PodName{Namespace: "ns", Name: name}}
}

func numberedPods(n int) []candidate.Pod {
	var pods []candidate.Pod
	for i := range n {
		pods = append(pods, podNamed(fmt.Sprintf("p%d", i)))
	}
	return pods
}

func answerFrom(name string) candidate.Outcome {
	return candidate.Outcome{Result: candidate.Answered, Pod: podNamed(name).PodName, PodPort: 8080, Source: netip.MustParseAddrPort("10.0.0.1:40000")}
}

func outcomeWith(r candidate.Result) candidate.Outcome { return candidate.Outcome{Result: r} }

func httpOutcome(code int) candidate.Outcome {
	return candidate.Outcome{Result: candidate.Answered, HTTP: &candidate.HTTPAnswer{Code: code}}
}

// drawAnswers returns answers from random pods, each chosen with a probability in proportion to its weight.
func drawAnswers(r *rand.Rand, requests int, pods []candidate.Pod, weight func(i int) float64) []candidate.Outcome {
	var total float64
	for i := range pods {
		total += weight(i)
	}
	os := make([]candidate.Outcome, requests)
	for k := range os {
		x, i := r.Float64()*total, 0
		for x >= weight(i) && i < len(pods)-1 {
			x -= weight(i)
			i++
		}
		os[k] = answerFrom(pods[i].Name)
	}
	return os
}

func equalWeight(int) float64 { return 1 }

func TestEachWantTellsMetFromUnmet(t *testing.T) {
	type outcomes = []candidate.Outcome
	a, b, c := podNamed("a"), podNamed("b"), podNamed("c")
	stranger := answerFrom("a")
	stranger.Pod.Namespace = "other"
	mapped, onOther := answerFrom("a"), answerFrom("a")
	mapped.Source = netip.MustParseAddrPort("[::ffff:10.0.0.1]:40000")
	onOther.PodPort = 9090
	one, two := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	refused, unreachable, dropped, reset := outcomeWith(candidate.Refused), outcomeWith(candidate.Unreachable), outcomeWith(candidate.Dropped), outcomeWith(candidate.Reset)
	for _, w := range []struct {
		want       Want
		text       string
		silent     bool
		met, unmet []outcomes
	}{
		{
			AnsweredBy(a, b), "answered by a or b", false,
			[]outcomes{{answerFrom("a")}, {answerFrom("a"), answerFrom("b")}},
			[]outcomes{{answerFrom("a"), answerFrom("c")}, {answerFrom("a"), dropped}, {stranger}, {refused}, {reset}},
		}, {
			AnsweredByEach(a, b), "answered by each of a, b", false,
			[]outcomes{{answerFrom("a"), answerFrom("b")}, {answerFrom("b"), answerFrom("b"), answerFrom("a")}},
			[]outcomes{{answerFrom("a"), answerFrom("a")}, {answerFrom("a"), answerFrom("b"), answerFrom("c")}, {answerFrom("a"), answerFrom("c")}, {answerFrom("a"), answerFrom("b"), dropped}, {answerFrom("a"), stranger}},
		}, {
			AnsweredByEach(a), "answered by a", false, []outcomes{{answerFrom("a")}}, []outcomes{{answerFrom("b")}, {dropped}},
		}, {
			Evenly(a, b), "answered evenly by a, b (share 0.50 ± ", false,
			[]outcomes{{answerFrom("a"), answerFrom("b")}},
			[]outcomes{{answerFrom("a"), answerFrom("a")}, {answerFrom("a"), answerFrom("a"), answerFrom("a"), answerFrom("a"), answerFrom("b")}, {answerFrom("a"), answerFrom("b"), answerFrom("c")}, {answerFrom("a"), answerFrom("b"), dropped}},
		}, {
			AlwaysBySame(a, b), "always answered by the same pod among a, b", false,
			[]outcomes{{answerFrom("a"), answerFrom("a")}, {answerFrom("b"), answerFrom("b")}},
			[]outcomes{{answerFrom("a"), answerFrom("b")}, {answerFrom("c"), answerFrom("c")}, {answerFrom("a"), dropped}, {answerFrom("a"), stranger}},
		}, {
			ConnectionRefused(), "refused", true,
			[]outcomes{{refused}, {refused, unreachable}},
			[]outcomes{{dropped}, {refused, dropped}, {answerFrom("a")}, {reset}},
		}, {
			Dropped(), "no answer (dropped)", true, []outcomes{{dropped}, {dropped, dropped}}, []outcomes{{refused}, {unreachable}, {dropped, answerFrom("a")}, {reset}},
		}, {
			Unanswered(), "not answered", true,
			[]outcomes{{dropped}, {refused, dropped, unreachable, reset}},
			[]outcomes{{answerFrom("a")}, {dropped, answerFrom("a")}, {httpOutcome(503)}},
		}, {
			NotBy(a, b), "not answered by a, b", true,
			[]outcomes{{dropped}, {refused, answerFrom("c")}, {stranger}},
			[]outcomes{{answerFrom("a")}, {dropped, answerFrom("b")}},
		}, {
			SeenFrom(two, one), "the backend sees source IP 10.0.0.2 or 10.0.0.1", false,
			[]outcomes{{answerFrom("a"), answerFrom("b")}, {mapped}},
			[]outcomes{{dropped}, {answerFrom("a"), refused}, {httpOutcome(200)}},
		}, {
			SeenFrom(two), "the backend sees source IP 10.0.0.2", false, nil, []outcomes{{answerFrom("a")}, {mapped}},
		}, {
			NotSeenFrom(two), "the backend sees a source IP other than 10.0.0.2", false,
			[]outcomes{{answerFrom("a")}, {mapped, answerFrom("b")}},
			[]outcomes{{dropped}, {answerFrom("a"), refused}},
		}, {
			NotSeenFrom(two, one), "the backend sees a source IP other than 10.0.0.2, 10.0.0.1", false, nil, []outcomes{{answerFrom("a")}, {mapped}},
		}, {
			OnPort(8080), "answered on port 8080", false,
			[]outcomes{{answerFrom("a"), answerFrom("c")}},
			[]outcomes{{answerFrom("a"), onOther}, {answerFrom("a"), dropped}, {{Result: candidate.Reset, PodPort: 8080}}},
		}, {
			HTTPStatus(503), "HTTP 503", false, []outcomes{{httpOutcome(503)}}, []outcomes{{httpOutcome(200)}, {answerFrom("a")}, {httpOutcome(503), dropped}},
		}, {
			AllOf(AnsweredBy(a, b, c), NotSeenFrom(two), OnPort(8080)), "answered by a or b or c; the backend sees a source IP other than 10.0.0.2; answered on port 8080", false,
			[]outcomes{{answerFrom("a"), answerFrom("c")}},
			[]outcomes{{onOther}, {answerFrom("d")}, {dropped}},
		},
	} {
		t.Run(w.text, func(t *testing.T) {
			if !strings.HasPrefix(w.want.Text, w.text) || w.want.Silent != w.silent || w.want.Shots < 1 {
				t.Errorf("text %q, silent %v, %d shots", w.want.Text, w.want.Silent, w.want.Shots)
			}
			for _, os := range w.met {
				if !w.want.Met(os) {
					t.Errorf("unmet by %s", describe.Outcomes(os))
				}
			}
			// No expectation may be met by zero requests.
			for _, os := range append(w.unmet, outcomes{}) {
				if w.want.Met(os) {
					t.Errorf("met by %s", describe.Outcomes(os))
				}
			}
			// If a client without connectivity meets the expectation, it must be marked Silent, so that control requests are sent.
			if nothing := (outcomes{dropped, dropped}); w.want.Met(nothing) && !w.want.Silent {
				t.Error("met by silence, and not marked as silent")
			}
		})
	}
}

func TestNoEndpointsFollowsTheDeclaration(t *testing.T) {
	var n Network
	for declared, want := range map[string]string{"reject": "refused", "drop": "no answer (dropped)", "": "not answered"} {
		if w := n.NoEndpoints(declared); w.Text != want || !w.Silent {
			t.Errorf("declared %q: demands %q, silent %v", declared, w.Text, w.Silent)
		}
	}
}

// missProbability returns the probability that at least one of n pods gets no request, if each request picks a pod uniformly at random.
func missProbability(n, requests int) float64 {
	var sum, binomial float64 = 0, 1
	for k := 1; k < n; k++ { // the inclusion-exclusion principle, over sets of k missed pods
		binomial *= float64(n-k+1) / float64(k)
		term := binomial * math.Pow(1-float64(k)/float64(n), float64(requests))
		if k%2 == 0 {
			term = -term
		}
		sum += term
	}
	return sum
}

func TestShotsOfAnsweredByEachFollowFromTheBound(t *testing.T) {
	if p := missProbability(2, 3); p != 0.25 { // three requests miss one of two pods with probability 2·(1/2)³
		t.Fatalf("the probability to miss one of two pods in three shots is computed as %g", p)
	}
	for n := 2; n <= 32; n++ {
		requests := AnsweredByEach(numberedPods(n)...).Shots
		if p := missProbability(n, requests); p > FalseAlarm {
			t.Errorf("%d pods: one is missed in %d shots with probability %g", n, requests, p)
		}
		if p := missProbability(n, requests-2); p < FalseAlarm {
			t.Errorf("%d pods: %d shots are more than it takes", n, requests)
		}
	}
}

func TestShotsOfAlwaysBySameFollowFromTheBound(t *testing.T) {
	for n := 2; n <= 32; n++ {
		w := AlwaysBySame(numberedPods(n)...)
		if p := math.Pow(1/float64(n), float64(w.Shots-1)); p > FalseAlarm*(1+1e-12) { // allow for rounding, because with 10 pods p equals FalseAlarm exactly
			t.Errorf("%d pods: without affinity all of %d shots meet the same with probability %g", n, w.Shots, p)
		}
	}
	r := rand.New(rand.NewPCG(1, 2))
	pods := numberedPods(2)
	w := AlwaysBySame(pods...)
	for range 1000 {
		if w.Met(drawAnswers(r, w.Shots, pods, equalWeight)) {
			t.Fatal("met without affinity")
		}
	}
}

const samplesPerTest = 200

func TestEvenlyAcceptsAFairDraw(t *testing.T) {
	for _, n := range []int{2, 3, 5} {
		pods := numberedPods(n)
		w := Evenly(pods...)
		r := rand.New(rand.NewPCG(uint64(n), 1))
		for range samplesPerTest {
			if os := drawAnswers(r, w.Shots, pods, equalWeight); !w.Met(os) {
				t.Fatalf("%d pods, %d shots: unmet by %s", n, w.Shots, describe.Outcomes(os))
			}
		}
	}
}

// countRejectedSamples returns how many random samples fail Evenly if the first of n pods gets the given multiple of an even share.
func countRejectedSamples(n int, times float64) int {
	pods := numberedPods(n)
	w := Evenly(pods...)
	r := rand.New(rand.NewPCG(uint64(n), math.Float64bits(times)))
	refused := 0
	for range samplesPerTest {
		if !w.Met(drawAnswers(r, w.Shots, pods, func(i int) float64 {
			if i == 0 {
				return times / float64(n)
			}
			return (1 - times/float64(n)) / float64(n-1)
		})) {
			refused++
		}
	}
	return refused
}

func TestEvenlyRefusesAShareOfDouble(t *testing.T) {
	for _, n := range []int{2, 3, 5} {
		if k := countRejectedSamples(n, 2); k != samplesPerTest {
			t.Errorf("one of %d pods has twice its share: refused in %d of %d draws", n, k, samplesPerTest)
		}
	}
}

func TestEvenlyRefusesAPodWithoutAShare(t *testing.T) {
	for _, n := range []int{2, 3, 5} {
		if k := countRejectedSamples(n, 0); k != samplesPerTest {
			t.Errorf("one of %d pods has no share: refused in %d of %d draws", n, k, samplesPerTest)
		}
	}
}

func TestEvenlyRefusesAShareOfATenth(t *testing.T) {
	for _, n := range []int{2, 3, 5} {
		if k := countRejectedSamples(n, 0.1); k != samplesPerTest {
			t.Errorf("one of %d pods has a tenth of its share: refused in %d of %d draws", n, k, samplesPerTest)
		}
	}
}

func TestSecondLookIsSound(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	pods := numberedPods(5)
	unordered := Want{Text: "by chance", Shots: 60, Met: func(os []candidate.Outcome) bool {
		return !slices.IsSortedFunc(os, func(a, b candidate.Outcome) int { return strings.Compare(a.Pod.Name, b.Pod.Name) })
	}}
	for name, w := range map[string]struct {
		want  Want
		right []candidate.Pod // the pods that answer, with equal probability, in a correct implementation
		wrong []candidate.Outcome
	}{
		"each":          {AnsweredByEach(pods...), pods, []candidate.Outcome{answerFrom("p0"), answerFrom("other")}},
		"evenly":        {Evenly(pods...), pods, []candidate.Outcome{answerFrom("p0"), outcomeWith(candidate.Dropped)}},
		"same":          {AlwaysBySame(pods...), pods[:1], []candidate.Outcome{answerFrom("p0"), answerFrom("p1")}},
		"by":            {AnsweredBy(pods...), pods, []candidate.Outcome{answerFrom("other")}},
		"each on port":  {AllOf(AnsweredByEach(pods...), OnPort(8080)), pods, []candidate.Outcome{answerFrom("other")}},
		"each and even": {AllOf(AnsweredByEach(pods...), Evenly(pods...)), pods, []candidate.Outcome{outcomeWith(candidate.Refused)}},
	} {
		t.Run(name, func(t *testing.T) {
			still, ok := w.want.recheckExpectation()
			if !ok {
				t.Fatal("is looked at again with as many shots")
			}
			for range 1000 {
				if os := drawAnswers(r, maxRecheckRequests, w.right, equalWeight); !still.Met(os) {
					t.Fatalf("few shots make a false alarm: %s", describe.Outcomes(os))
				}
			}
			if still.Met(w.wrong) {
				t.Errorf("the second look is met by %s", describe.Outcomes(w.wrong))
			}
		})
	}
	for name, w := range map[string]Want{
		"by chance": unordered, "and another": AllOf(Evenly(pods...), unordered), "without shots of its own": {Met: unordered.Met},
	} {
		if _, ok := w.recheckExpectation(); ok {
			t.Errorf("%s: few shots do not decide what takes many", name)
		}
	}
	few := Want{Shots: maxRecheckRequests, Met: unordered.Met}
	if _, ok := few.recheckExpectation(); !ok {
		t.Error("a demand that takes few shots is not looked at again")
	}
}

func TestBothCombines(t *testing.T) {
	pods := numberedPods(3)
	each, silent := AnsweredByEach(pods...), NotBy(podNamed("other"))
	both := AllOf(OnPort(8080), each, silent)
	if both.Shots != each.Shots {
		t.Errorf("%d shots, and one of the demands takes %d", both.Shots, each.Shots)
	}
	if !both.Silent || AllOf(OnPort(8080), each).Silent || !AllOf(silent, ConnectionRefused()).Silent {
		t.Error("demands are silent with one that is, and only then")
	}
	if both.Text != "answered on port 8080; answered by each of p0, p1, p2; not answered by other" {
		t.Errorf("text %q", both.Text)
	}
	if both.Still == nil || !both.Still.Met([]candidate.Outcome{answerFrom("p0"), answerFrom("p0")}) {
		t.Error("the second look demands what takes many shots")
	}
	elsewhere := answerFrom("p0")
	elsewhere.PodPort = 9090
	if both.Still != nil && (both.Still.Met([]candidate.Outcome{elsewhere}) || both.Still.Met([]candidate.Outcome{answerFrom("other")})) {
		t.Error("the second look leaves a demand out")
	}
}

// The test simulates a faulty proxy that picks each endpoint in turn with probability 1/3, and sends all remaining connections
// to the last one. With three endpoints, the shares are 3/9, 2/9 and 4/9.
func TestEquallyRefusesTheRestForTheLast(t *testing.T) {
	pods := numberedPods(3)
	w := Equally(pods...)
	r := rand.New(rand.NewPCG(3, 9))
	refused := 0
	for range samplesPerTest {
		if !w.Met(drawAnswers(r, w.Shots, pods, func(i int) float64 { return []float64{3.0 / 9, 2.0 / 9, 4.0 / 9}[i] })) {
			refused++
		}
		if os := drawAnswers(r, w.Shots, pods, func(int) float64 { return 1.0 / 3 }); !w.Met(os) {
			t.Fatalf("equal shares are refused: %s", describe.Outcomes(os))
		}
	}
	if refused*1000 < samplesPerTest*999 {
		t.Errorf("the last of three pods has 4 of 9: refused in %d of %d draws", refused, samplesPerTest)
	}
}
