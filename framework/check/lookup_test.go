package check

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result"
)

func (p *scriptedDataPlane) Resolve(_ context.Context, questions []candidate.Question) ([]candidate.Resolution, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.calls++
	answer := make([]candidate.Resolution, len(questions))
	for i, q := range questions {
		answer[i] = p.resolver(q)
	}
	return answer, nil
}

func answerWithAddresses(name string, addresses ...string) candidate.Resolution {
	answer := candidate.Resolution{Said: candidate.Found}
	for _, a := range addresses {
		answer.Records = append(answer.Records, candidate.Record{Name: name, Type: candidate.A, Address: netip.MustParseAddr(a)})
	}
	return answer
}

func emptyAnswer(answer candidate.Said) candidate.Resolution {
	return candidate.Resolution{Said: answer}
}

// resolverWithWorkingControl returns a resolver that resolves kubernetes.default.svc, and responds to every other query with answer.
func resolverWithWorkingControl(answer candidate.Resolution) func(candidate.Question) candidate.Resolution {
	return func(q candidate.Question) candidate.Resolution {
		if q.Name == controlQueryName {
			return answerWithAddresses(q.Name, "10.96.0.1")
		}
		return answer
	}
}

const controlQueryName = "kubernetes.default.svc"

func TestRecordsWants(t *testing.T) {
	a, b := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	question := candidate.Question{Name: "app.ns.svc", Type: candidate.A}
	one, both, twice := answerWithAddresses("app.ns.svc", "10.0.0.1"), answerWithAddresses("app.ns.svc", "10.0.0.2", "10.0.0.1"), answerWithAddresses("app.ns.svc", "10.0.0.1", "10.0.0.1")
	cname := func(name, target string) candidate.Resolution {
		return candidate.Resolution{Said: candidate.Found, Records: []candidate.Record{{Name: name, Type: candidate.CNAME, Target: target}}}
	}
	srv := func(target string, port int) candidate.Resolution {
		return candidate.Resolution{Said: candidate.Found, Records: []candidate.Record{{Name: "app.ns.svc", Type: candidate.SRV, Target: target, Port: port}}}
	}
	ptr := func(names ...string) candidate.Resolution {
		answer := candidate.Resolution{Said: candidate.Found}
		for _, n := range names {
			answer.Records = append(answer.Records, candidate.Record{Name: "app.ns.svc", Type: candidate.PTR, Target: n})
		}
		return answer
	}
	txt := func(texts ...string) candidate.Resolution {
		answer := candidate.Resolution{Said: candidate.Found}
		for _, text := range texts {
			answer.Records = append(answer.Records, candidate.Record{Name: "app.ns.svc", Type: candidate.TXT, Text: text})
		}
		return answer
	}
	followed := cname("app.ns.svc", "www.example.com.")
	followed.Records = append(followed.Records, answerWithAddresses("www.example.com.", "10.0.0.1").Records...)
	for name, c := range map[string]struct {
		want       RecordsWant
		question   candidate.RecordType
		met, unmet []candidate.Resolution
	}{
		"addresses": {ResolvesTo(a, b), candidate.A, []candidate.Resolution{both, answerWithAddresses("APP.ns.svc", "10.0.0.1", "10.0.0.2")}, []candidate.Resolution{
			one, twice, answerWithAddresses("app.ns.svc", "10.0.0.1", "10.0.0.2", "10.0.0.3"), answerWithAddresses("other.ns.svc", "10.0.0.1", "10.0.0.2"),
			emptyAnswer(candidate.NoName), emptyAnswer(candidate.NoRecords), emptyAnswer(candidate.Failed), emptyAnswer(candidate.Unanswered), emptyAnswer(candidate.Found), followed,
		}},
		"an address":   {ResolvesTo(a), candidate.A, []candidate.Resolution{one}, []candidate.Resolution{both, twice}},
		"another type": {ResolvesTo(a), candidate.AAAA, nil, []candidate.Resolution{one}},
		"a target": {LeadsTo(Target{"web.app.ns.svc", 80}), candidate.SRV,
			[]candidate.Resolution{srv("web.app.ns.svc", 80), srv("WEB.app.ns.svc", 80)}, []candidate.Resolution{
				srv("web.app.ns.svc", 81), srv("app.ns.svc", 80), srv("web.app.ns.svc.", 80), one,
			}},
		"an alias": {AliasFor("www.example.com."), candidate.A, []candidate.Resolution{cname("app.ns.svc", "www.example.com."), followed}, []candidate.Resolution{
			cname("app.ns.svc", "www.example.com"), cname("app.ns.svc", "example.com."), cname("other.ns.svc", "www.example.com."), one, emptyAnswer(candidate.NoRecords),
		}},
		"nothing": {NoRecords(), candidate.A, []candidate.Resolution{emptyAnswer(candidate.NoName), emptyAnswer(candidate.NoRecords)}, []candidate.Resolution{
			one, emptyAnswer(candidate.Failed), emptyAnswer(candidate.Unanswered),
		}},
		"a name": {Names("a.ns.svc"), candidate.PTR, []candidate.Resolution{ptr("a.ns.svc"), ptr("A.ns.svc")}, []candidate.Resolution{
			ptr("b.ns.svc"), ptr("a.ns.svc", "b.ns.svc"), ptr("a.ns.svc", "a.ns.svc"), cname("app.ns.svc", "a.ns.svc"), emptyAnswer(candidate.NoName), emptyAnswer(candidate.Failed),
		}},
		"a name beside others": {NamesWith("a.ns.svc"), candidate.PTR, []candidate.Resolution{ptr("a.ns.svc"), ptr("b.ns.svc", "A.ns.svc")}, []candidate.Resolution{
			ptr("b.ns.svc"), cname("app.ns.svc", "a.ns.svc"), emptyAnswer(candidate.NoName),
		}},
		"a version": {SemanticVersion(), candidate.TXT, []candidate.Resolution{txt("1.1.0"), txt("2.0.0-rc.1")}, []candidate.Resolution{
			txt("1.1"), txt("v"), txt("1.1.0", "1.1.0"), one, emptyAnswer(candidate.NoName), emptyAnswer(candidate.NoRecords),
		}},
		"a number": {SomeRecords(2), candidate.A, []candidate.Resolution{both, twice}, []candidate.Resolution{one, emptyAnswer(candidate.NoName), followed}},
	} {
		question.Type = c.question
		for _, answer := range c.met {
			if !c.want.Met(question, answer) {
				t.Errorf("%s: not met by %+v", name, answer)
			}
		}
		for _, answer := range c.unmet {
			if c.want.Met(question, answer) {
				t.Errorf("%s: met by %+v", name, answer)
			}
		}
	}
}

var (
	appLookup            = Ask(candidate.A, "app.ns.svc", ResolvesTo(netip.MustParseAddr("10.96.0.7")))
	deletedServiceLookup = Ask(candidate.A, "gone.ns.svc", NoRecords())
)

func bodyExpectingRecords(resolver func(candidate.Question) candidate.Resolution, lookups ...Lookup) TrafficBody {
	return func(ctx context.Context, net *Network) {
		fakeCandidate.resolver = resolver
		net.ExpectRecords(ctx, "the Service is created", lookups...)
	}
}

var _ = ginkgo.Describe("records", func() {
	declareCheck("that are as demanded are met without a control", bodyExpectingRecords(func(q candidate.Question) candidate.Resolution { return answerWithAddresses(q.Name, "10.96.0.7") }, appLookup),
		wantResult{verdict: result.Conformant, extraAssertions: func(t *testing.T, f checkRun) {
			if hasControlEvidence(f.Result) || len(f.Convergence) != 1 || f.calls != 3 {
				t.Errorf("%d looks, %+v", f.calls, f.Result)
			}
		}})
	declareCheck("that come in time are met", bodyExpectingRecords(func(q candidate.Question) candidate.Resolution {
		if fakeCandidate.virtualTime < 5*time.Second {
			return emptyAnswer(candidate.Failed)
		}
		return answerWithAddresses(q.Name, "10.96.0.7")
	}, appLookup), wantResult{verdict: result.Conformant, extraAssertions: func(t *testing.T, f checkRun) {
		if len(f.Convergence) != 1 || f.Convergence[0].Seconds < 4.9 || f.Convergence[0].Seconds > 6 {
			t.Errorf("convergence %+v", f.Convergence)
		}
	}})
	var manyLookups []Lookup
	for i := range 12 {
		manyLookups = append(manyLookups, Ask(candidate.A, "app"+strconv.Itoa(i)+".ns.svc", appLookup.Want))
	}
	replica := rand.New(rand.NewPCG(1, 2))
	declareCheck("that one of three replicas gets wrong are all listed", bodyExpectingRecords(func(q candidate.Question) candidate.Resolution {
		return answerWithAddresses(q.Name, []string{"10.96.0.7", "10.96.0.7", "10.96.0.8"}[replica.IntN(3)])
	}, manyLookups...), wantResult{verdict: result.NonConformant, message: slices.Repeat([]string{"10.96.0.8"}, len(manyLookups))})
	// stale returns a resolver that answers with an outdated address until the given time. The callback maps the elapsed time to that answer's TTL.
	stale := func(until time.Duration, ttl func(spent time.Duration) int) func(candidate.Question) candidate.Resolution {
		return func(q candidate.Question) candidate.Resolution {
			if fakeCandidate.virtualTime >= until {
				return answerWithAddresses(q.Name, "10.96.0.7")
			}
			answer := answerWithAddresses(q.Name, "10.96.0.8")
			answer.TTL = ttl(fakeCandidate.virtualTime)
			return answer
		}
	}
	ages := func(spent time.Duration) int { return 30 - int(spent/time.Second)%30 }
	declareCheck("that a cache has kept are waited for until their time is over", bodyExpectingRecords(stale(45*time.Second, ages), appLookup),
		wantResult{verdict: result.Conformant, extraAssertions: func(t *testing.T, f checkRun) {
			if len(f.Evidence) != 1 || f.Evidence[0].Name != "cache" || len(f.Convergence) != 1 || f.Convergence[0].Seconds < 44 {
				t.Errorf("evidence %+v, convergence %+v", f.Evidence, f.Convergence)
			}
		}})
	declareCheck("that a cache keeps for longer are a violation", bodyExpectingRecords(stale(time.Hour, ages), appLookup), wantResult{verdict: result.NonConformant, message: []string{"not met within 1m0s\n", "10.96.0.8"}})
	declareCheck("that a server makes each time with the same TTL are a violation at once", bodyExpectingRecords(stale(45*time.Second, func(time.Duration) int { return 30 }), appLookup),
		wantResult{verdict: result.NonConformant, message: []string{"not met within 30s\n", "10.96.0.8"}})
	declareCheck("that differ with ever shorter TTLs are of no cache", bodyExpectingRecords(func(q candidate.Question) candidate.Resolution {
		answer := answerWithAddresses(q.Name, "10.96.0."+strconv.Itoa(10+fakeCandidate.calls))
		answer.TTL = max(1, 100-fakeCandidate.calls)
		return answer
	}, appLookup), wantResult{verdict: result.NonConformant, message: []string{"not met within 30s\n"}})
	declareCheck("that are others are a violation", bodyExpectingRecords(func(q candidate.Question) candidate.Resolution { return answerWithAddresses(q.Name, "10.96.0.8") }, appLookup),
		wantResult{verdict: result.NonConformant, message: []string{
			"after: the Service is created\nnot met within 30s\n", "app.ns.svc A", "10.96.0.7", "10.96.0.8",
		}})
	declareCheck("that cease to be are a violation", bodyExpectingRecords(func(q candidate.Question) candidate.Resolution {
		if fakeCandidate.calls%2 == 0 {
			return emptyAnswer(candidate.NoName)
		}
		return answerWithAddresses(q.Name, "10.96.0.7")
	}, appLookup), wantResult{verdict: result.NonConformant, message: []string{" times but never remained stable\n", "no such name"}})
	declareCheck("that a server withholds which answers others are a violation", bodyExpectingRecords(resolverWithWorkingControl(emptyAnswer(candidate.Unanswered)), appLookup),
		wantResult{verdict: result.NonConformant, message: []string{"app.ns.svc", "no answer"}})
	declareCheck("of a server that answers nothing are unknown",
		bodyExpectingRecords(func(candidate.Question) candidate.Resolution { return emptyAnswer(candidate.Unanswered) }, appLookup),
		wantResult{verdict: result.Unknown, reason: "control: the cluster DNS does not respond to kubernetes.default.svc A: no answer"})
	declareCheck("that are not there are absent beside a control", bodyExpectingRecords(resolverWithWorkingControl(emptyAnswer(candidate.NoName)), deletedServiceLookup),
		wantResult{verdict: result.Conformant, extraAssertions: func(t *testing.T, f checkRun) {
			if !hasControlEvidence(f.Result) {
				t.Error("without a control")
			}
		}})
	declareCheck("of a server that knows nothing are not absent but unknown",
		bodyExpectingRecords(func(candidate.Question) candidate.Resolution { return emptyAnswer(candidate.NoName) }, deletedServiceLookup),
		wantResult{verdict: result.Unknown, reason: "control: the cluster DNS cannot resolve"})
	declareCheck("that are there are not absent", bodyExpectingRecords(resolverWithWorkingControl(answerWithAddresses("gone.ns.svc", "10.96.0.9")), deletedServiceLookup),
		wantResult{verdict: result.NonConformant, message: []string{"gone.ns.svc", "no records", "10.96.0.9"}})
})
