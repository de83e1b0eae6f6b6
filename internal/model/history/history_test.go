package history_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/service-conformance/conformance/internal/model/history"
)

// searchTimeout is long enough that no search in these tests reaches it.
const searchTimeout = time.Minute

const testIP = "10.96.0.5"

func newOperation(client int, begin, end time.Duration, effects ...history.Effect) history.Operation {
	var descriptions []string
	for _, e := range effects {
		descriptions = append(descriptions, fmt.Sprintf("%+v", e))
	}
	return history.Operation{Client: client, Begin: begin, End: end, Effects: effects, Answer: strings.Join(descriptions, ", ")}
}

func TestDecide(t *testing.T) {
	for _, c := range []struct {
		name       string
		operations []history.Operation
		clouds     []history.Cloud
		lag        time.Duration
		shortest   int // the length of the shortest violation, or 0 if the history is linearizable
	}{
		{name: "nothing"},
		{name: "one after the other", operations: []history.Operation{
			newOperation(0, 0, 1, history.Take(testIP, "a")), newOperation(0, 2, 3, history.Give(testIP, "a")), newOperation(1, 4, 5, history.Take(testIP, "b")),
		}},
		{name: "the one freed while the other took", operations: []history.Operation{
			newOperation(0, 0, 1, history.Take(testIP, "a")), newOperation(0, 2, 9, history.Give(testIP, "a")), newOperation(1, 3, 4, history.Take(testIP, "b")), newOperation(2, 5, 6, history.See(testIP, "b")),
		}},
		{name: "given to two", shortest: 2, operations: []history.Operation{
			newOperation(0, 0, 1, history.Take(testIP, "a")), newOperation(1, 0, 1, history.Take(testIP, "b")), newOperation(2, 3, 4, history.Refuse(testIP, "c")),
			newOperation(0, 5, 6, history.Give(testIP, "a")), newOperation(1, 5, 6, history.Give(testIP, "b")),
		}},
		{name: "seen after it was freed and taken", shortest: 4, operations: []history.Operation{
			newOperation(0, 0, 1, history.Take(testIP, "a")), newOperation(0, 2, 9, history.Give(testIP, "a")), newOperation(1, 3, 4, history.Take(testIP, "b")), newOperation(2, 5, 6, history.See(testIP, "a")),
		}},
		{name: "a conflict with whom freed it meanwhile", operations: []history.Operation{
			newOperation(0, 0, 1, history.Take(testIP, "a")), newOperation(0, 2, 5, history.Give(testIP, "a")), newOperation(1, 4, 6, history.Refuse(testIP, "b")),
		}},
		{name: "a conflict with nobody", shortest: 1, operations: []history.Operation{
			newOperation(0, 0, 1, history.Take("10.96.0.6", "a")), newOperation(1, 4, 6, history.Refuse(testIP, "b")),
		}},
		{name: "a conflict after it was freed", shortest: 3, operations: []history.Operation{
			newOperation(0, 0, 1, history.Take(testIP, "a")), newOperation(0, 2, 3, history.Give(testIP, "a")), newOperation(1, 4, 6, history.Refuse(testIP, "b")),
		}},
		{name: "a conflict under a cloud", clouds: []history.Cloud{{Register: testIP, From: 3}}, operations: []history.Operation{
			newOperation(1, 4, 6, history.Refuse(testIP, "b")),
		}},
		{name: "a conflict before the cloud", shortest: 1, clouds: []history.Cloud{{Register: testIP, From: 7}}, operations: []history.Operation{
			newOperation(1, 4, 6, history.Refuse(testIP, "b")),
		}},
		{name: "freed by a request without an answer", operations: []history.Operation{
			newOperation(0, 0, 1, history.Take(testIP, "a")), newOperation(0, 2, history.Never, history.Give(testIP, "a")), newOperation(1, 7, 8, history.Take(testIP, "b")),
		}},
		{name: "lost", shortest: 2, operations: []history.Operation{
			newOperation(0, 0, 1, history.Turn("service a", history.Free, testIP)), newOperation(1, 2, 3, history.See("service a", history.Free)),
		}},
		{name: "changed and read", operations: []history.Operation{
			newOperation(0, 0, 1, history.Turn("service a", history.Free, testIP)), newOperation(0, 2, 3, history.Turn("service a", testIP, "alias")), newOperation(1, 2, 3, history.See("service a", testIP)),
		}},
		{name: "full, and one was free", shortest: 1, operations: []history.Operation{
			{Client: 0, Begin: 0, End: 1, Held: []string{testIP}},
		}},
		{name: "full, and one was free again", shortest: 3, operations: []history.Operation{
			newOperation(0, 0, 1, history.Take(testIP, "a")), newOperation(0, 2, 3, history.Give(testIP, "a")), {Client: 0, Begin: 5, End: 6, Held: []string{testIP}},
		}},
		{name: "full, and one was free for less than the lag", lag: 2, operations: []history.Operation{
			newOperation(0, 0, 1, history.Take(testIP, "a")), newOperation(0, 2, 3, history.Give(testIP, "a")), {Client: 0, Begin: 5, End: 6, Held: []string{testIP}},
		}},
		{name: "full", operations: []history.Operation{
			newOperation(0, 0, 9, history.Take(testIP, "a")), {Client: 1, Begin: 5, End: 6, Held: []string{testIP, "10.96.0.1"}},
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := history.History{Initially: map[string]string{"10.96.0.1": "kubernetes"}, Operations: c.operations, Clouds: c.clouds, Lag: c.lag}
			u, undecided := h.Decide(searchTimeout)
			if len(undecided) > 0 {
				t.Fatalf("undecided: %v", undecided)
			}
			switch {
			case u == nil && c.shortest > 0:
				t.Fatalf("it has an explanation, and should have none")
			case u != nil && len(u.Operations) != c.shortest:
				t.Fatalf("%s: %d operations without an explanation, not %d: %v", u.Why, len(u.Operations), c.shortest, u.Operations)
			case u != nil && u.Why == "":
				t.Fatal("it does not say why")
			}
		})
	}
}

// correctAllocatorHistory generates a random linearizable history. Each request takes effect at some moment between its start and end.
func correctAllocatorHistory(random *rand.Rand, clients, requests int) history.History {
	const registers = 4
	h := history.History{Initially: map[string]string{"r0": "kubernetes"}}
	values := map[string]string{"r0": "kubernetes"}
	busy := make([]time.Duration, clients) // for each client, the end time of its last request
	had := make([]string, clients)
	for i := range requests {
		at := time.Duration(10 * (i + 1)) // requests take effect in this order
		client := random.IntN(clients)
		if busy[client] >= at {
			continue
		}
		holder, register := fmt.Sprintf("s%d", client), fmt.Sprintf("r%d", random.IntN(registers))
		var e history.Effect
		switch {
		case random.IntN(4) == 0:
			e = history.See(register, values[register])
		case had[client] != "":
			e = history.Give(had[client], holder)
			values[had[client]], had[client] = history.Free, ""
		case values[register] == history.Free:
			e = history.Take(register, holder)
			values[register], had[client] = holder, register
		default:
			e = history.Refuse(register, holder)
		}
		begin := max(busy[client]+1, at-time.Duration(random.IntN(60)))
		end := at + time.Duration(random.IntN(60))
		busy[client] = end
		h.Operations = append(h.Operations, newOperation(client, begin, end, e))
	}
	return h
}

// The history of a correct allocator is linearizable, in whatever order the clients get their responses.
func TestCorrectRecordIsExplained(t *testing.T) {
	for seed := range uint64(200) {
		h := correctAllocatorHistory(rand.New(rand.NewPCG(seed, 0)), 6, 300)
		if u, _ := h.Decide(searchTimeout); u != nil {
			t.Fatalf("seed %d: %s: %v", seed, u.Why, u.Operations)
		}
	}
}

// A history is not linearizable if a read returns a value that no request ever wrote.
func TestFalsifiedAnswerIsUnexplained(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 1))
		h := correctAllocatorHistory(random, 6, 300)
		i := random.IntN(len(h.Operations))
		for e := h.Operations[i].Effects[0]; !e.Others && e.From != e.To; e = h.Operations[i].Effects[0] { // find an operation that changes nothing
			i = random.IntN(len(h.Operations))
		}
		e := &h.Operations[i].Effects[0]
		*e = history.See(e.Register, "somebody that never was")
		u, _ := h.Decide(searchTimeout)
		if u == nil {
			t.Fatalf("seed %d: the falsified answer %+v is explained", seed, *e)
		}
		if !slices.ContainsFunc(u.Operations, func(o history.Operation) bool { return o.Effects[0] == *e }) {
			t.Fatalf("seed %d: the falsified answer is not in what has no explanation: %v", seed, u.Operations)
		}
	}
}

// A history is not linearizable if it allocates an IP or port that another Service still holds.
func TestSecondHolderIsUnexplained(t *testing.T) {
	for seed := range uint64(200) {
		h := correctAllocatorHistory(rand.New(rand.NewPCG(seed, 2)), 6, 300)
		for _, o := range h.Operations {
			e := o.Effects[0]
			if e.From != history.Free || e.Others || e.To == history.Free {
				continue
			}
			h.Operations = append(h.Operations, newOperation(7, o.End+1, o.End+2, history.See(e.Register, e.To)), newOperation(8, o.End+1, o.End+2, history.Take(e.Register, "thief")))
			break
		}
		u, _ := h.Decide(searchTimeout)
		if u == nil {
			t.Fatalf("seed %d: a register with two holders is explained", seed)
		}
	}
}

func BenchmarkDecide(b *testing.B) {
	h := correctAllocatorHistory(rand.New(rand.NewPCG(1, 1)), 8, 4000)
	for b.Loop() {
		h.Decide(searchTimeout)
	}
	b.ReportMetric(float64(len(h.Operations))*float64(b.N)/b.Elapsed().Seconds(), "operations/s")
}

func TestEarlyFallbackNeedsValuesThatWereReallyFree(t *testing.T) {
	fallback := history.Operation{Begin: 10, End: 11, Held: []string{"a", "b", "c"}, Fallback: "low"}
	for name, c := range map[string]struct {
		earlier history.Effect
		want    bool
	}{
		"all free":                 {history.Take("low2", "x"), true},
		"one held":                 {history.Take("a", "x"), false},
		"one leaked":               {history.Refuse("a", "x"), false},
		"a leak outside this band": {history.Refuse("low2", "x"), true},
	} {
		h := history.History{Operations: []history.Operation{{Begin: 1, End: 2, Effects: []history.Effect{c.earlier}}, fallback}}
		if o, free := h.EarlyFallback(time.Minute); (o != nil) != c.want {
			t.Errorf("%s: got %v with the free values %v", name, o, free)
		}
	}
}

func TestALeakInTheUpperBandIsNotBlamedOnTheOrderOfBands(t *testing.T) {
	fallback := history.Operation{Begin: 10, End: 11, Held: []string{"a", "b", "c", "d"}, Fallback: "low"}
	for name, c := range map[string]struct {
		earlier history.Effect
		want    bool
	}{
		"a leak may have spread to the other values": {history.Refuse("a", "x"), false},
		"a wrong read hides no early fallback":       {history.See("a", "x"), true},
	} {
		h := history.History{Operations: []history.Operation{{Begin: 1, End: 2, Effects: []history.Effect{c.earlier}}, fallback}}
		if o, free := h.EarlyFallback(time.Minute); (o != nil) != c.want {
			t.Errorf("%s: got %v with the free values %v", name, o, free)
		}
	}
}

func TestADuplicateHasOneKindWhicheverResponseComesFirst(t *testing.T) {
	for _, c := range []struct {
		name      string
		read      history.Operation
		duplicate bool
	}{
		{"a read after the response", newOperation(1, 7, 8, history.See(testIP, "b")), true},
		{"a read before the response", newOperation(1, 4, 5, history.See(testIP, "b")), true},
		{"a read of both holders", newOperation(1, 4, 5, history.See(testIP, "a and b")), true},
		{"a wrong read before the request is another bug", newOperation(1, 1, 2, history.See(testIP, "c")), false},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := history.History{Initially: map[string]string{testIP: "a"}, Operations: []history.Operation{newOperation(0, 3, 6, history.Take(testIP, "b")), c.read}}
			if u, _ := h.Decide(searchTimeout); u == nil || u.Twice != c.duplicate || u.Stale == c.duplicate {
				t.Errorf("got %+v, want a failure with Twice = %t", u, c.duplicate)
			}
		})
	}
}
