package check

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/version"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/describe"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/util/wait"
)

// Lookup is a query to the cluster DNS, with its expected answer.
type Lookup struct {
	candidate.Question
	Want RecordsWant
}

// Ask returns a Lookup for a record type and a name.
func Ask(t candidate.RecordType, name string, want RecordsWant) Lookup {
	return Lookup{candidate.Question{Name: name, Type: t}, want}
}

// From makes the lookup resolve a short name through the search list of a pod. The pod must come from Start.
func (l Lookup) From(pod candidate.Pod) Lookup {
	l.Question.From = pod.PodName
	return l
}

// RecordsWant is an expectation about a DNS answer.
type RecordsWant struct {
	Text string
	// absent is set if no records are expected. A DNS server that knows no names would pass too, so a name that must exist is also queried.
	absent bool
	Met    func(candidate.Question, candidate.Resolution) bool
}

// ResolvesTo expects A or AAAA records with exactly these addresses, each once.
func ResolvesTo(addresses ...netip.Addr) RecordsWant {
	var want []candidate.Record
	for _, a := range addresses {
		want = append(want, candidate.Record{Address: a})
	}
	return wantExactRecords(want, func(r candidate.Record) candidate.Record { return candidate.Record{Address: r.Address} })
}

// Target is the host and port of an SRV record.
type Target struct {
	Name string
	Port int
}

// LeadsTo expects SRV records with exactly these targets, each once.
func LeadsTo(targets ...Target) RecordsWant {
	var want []candidate.Record
	for _, t := range targets {
		want = append(want, candidate.Record{Type: candidate.SRV, Target: t.Name, Port: t.Port})
	}
	return wantExactRecords(want, func(r candidate.Record) candidate.Record {
		return candidate.Record{Type: r.Type, Target: strings.ToLower(r.Target), Port: r.Port}
	})
}

// Names expects PTR records with exactly these names, each once.
func Names(names ...string) RecordsWant {
	var want []candidate.Record
	for _, n := range names {
		want = append(want, candidate.Record{Type: candidate.PTR, Target: n})
	}
	return wantExactRecords(want, func(r candidate.Record) candidate.Record {
		return candidate.Record{Type: r.Type, Target: strings.ToLower(r.Target)}
	})
}

// NamesWith expects a PTR record with this name, and allows others.
func NamesWith(name string) RecordsWant {
	return RecordsWant{Text: name, Met: func(q candidate.Question, got candidate.Resolution) bool {
		return got.Said == candidate.Found && slices.ContainsFunc(got.Records, func(r candidate.Record) bool {
			return r.Type == candidate.PTR && strings.EqualFold(r.Name, q.Name) && strings.EqualFold(r.Target, name)
		})
	}}
}

// SemanticVersion expects one TXT record whose text is a semantic version.
func SemanticVersion() RecordsWant {
	return RecordsWant{Text: "a semantic version", Met: func(q candidate.Question, got candidate.Resolution) bool {
		if got.Said != candidate.Found || len(got.Records) != 1 || got.Records[0].Type != candidate.TXT || !strings.EqualFold(got.Records[0].Name, q.Name) {
			return false
		}
		_, err := version.ParseSemantic(got.Records[0].Text)
		return err == nil
	}}
}

// wantExactRecords expects exactly the records in want, in any order, for the queried name and type. The callback clears ignored fields.
func wantExactRecords(want []candidate.Record, reduced func(candidate.Record) candidate.Record) RecordsWant {
	var texts []string
	for _, r := range want {
		if r.Type == "" {
			texts = append(texts, r.Address.String())
		} else {
			texts = append(texts, r.String())
		}
	}
	return RecordsWant{Text: strings.Join(texts, ", "), Met: func(q candidate.Question, got candidate.Resolution) bool {
		left := slices.Clone(want)
		for _, r := range got.Records {
			i := slices.Index(left, reduced(r))
			if i < 0 || r.Type != q.Type || !strings.EqualFold(r.Name, q.Name) {
				return false
			}
			left = slices.Delete(left, i, i+1)
		}
		return got.Said == candidate.Found && len(left) == 0
	}}
}

// AliasFor expects one CNAME record that points to target, whatever type is queried. The records of the target may follow.
func AliasFor(target string) RecordsWant {
	return RecordsWant{Text: "CNAME " + target, Met: func(q candidate.Question, got candidate.Resolution) bool {
		own := slices.DeleteFunc(slices.Clone(got.Records), func(r candidate.Record) bool { return !strings.EqualFold(r.Name, q.Name) })
		return got.Said == candidate.Found && len(own) == 1 && own[0].Type == candidate.CNAME && strings.EqualFold(own[0].Target, target)
	}}
}

// NoRecords expects no records of the queried type. NXDOMAIN is accepted too.
func NoRecords() RecordsWant {
	return RecordsWant{Text: "no records", absent: true, Met: func(_ candidate.Question, got candidate.Resolution) bool {
		return got.Said == candidate.NoName || got.Said == candidate.NoRecords
	}}
}

// SomeRecords expects n records of the queried name and type. The check inspects their content itself.
func SomeRecords(n int) RecordsWant {
	return RecordsWant{Text: fmt.Sprintf("%d records", n), Met: func(q candidate.Question, got candidate.Resolution) bool {
		for _, r := range got.Records {
			if r.Type != q.Type || !strings.EqualFold(r.Name, q.Name) {
				return false
			}
		}
		return got.Said == candidate.Found && len(got.Records) == n
	}}
}

// ExpectRecords asserts that the cluster DNS answers all lookups as expected within ConvergenceBound, and repeats them to cover every
// replica. The parameter what labels the recorded convergence time. It returns the last answers. The check is inconclusive if
// the DNS does not respond, or if a lookup expects no records and the "kubernetes" Service does not resolve either.
func (n *Network) ExpectRecords(ctx context.Context, what string, lookups ...Lookup) []candidate.Resolution {
	ginkgo.GinkgoHelper()
	return n.ExpectRecordsWithin(ctx, what, ConvergenceBound, lookups...)
}

// ExpectRecordsWithin is like ExpectRecords, with a custom time limit.
func (n *Network) ExpectRecordsWithin(ctx context.Context, what string, bound time.Duration, lookups ...Lookup) []candidate.Resolution {
	ginkgo.GinkgoHelper()
	within, cache := Bounded(n.Patiently(bound)), cacheDetector{lookups: lookups, lastWrongAnswers: make([]candidate.Resolution, len(lookups))}
	var got []candidate.Resolution
	// ask sends every lookup the given number of times, and reports whether all answers were right. In got, wrong answers take precedence.
	ask := func(times int) bool {
		for batch := max(1, maxConcurrentQueries/max(1, len(lookups))); times > 0; times -= batch {
			queries := slices.Repeat(lookups, min(times, batch))
			answers := n.resolve(ctx, queries)
			// Among so many queries the network may lose one, so retry a single lost query.
			lost := slices.DeleteFunc(indexesUpTo(len(answers)), func(k int) bool { return answers[k].Said != candidate.Unanswered })
			if len(lost) == 1 {
				answers[lost[0]] = n.resolve(ctx, elementsAt(queries, lost))[0]
			}
			got = answers[:len(lookups)]
			for k, answer := range answers {
				if i := k % len(lookups); !lookups[i].Want.Met(lookups[i].Question, answer) {
					got[i] = answer
				}
			}
			cache.observe(got)
			if !allLookupsMet(lookups, got) {
				return false
			}
		}
		return true
	}
	w := wait.Wait{Limit: within, Confirm: ask, Replicas: dnsReplicas, Extend: func(time.Duration) time.Duration {
		more := Bounded(within+n.Patiently(cache.extraWait())) - within
		within += more
		if more > 0 {
			Record("cache", "the response came from a cache and may stay cached for another %.0f s", more.Seconds())
		}
		return more
	}}
	if state.MayStopAtKnownFailure(bound) {
		w.Known = func() bool { return state.OnlyKnownFailures(n.lookupsToReportCases(what, within, 0, lookups, got)...) }
	}
	r := n.waitUntil(ctx, w, func() bool { return ask(1) })
	n.verifyDNSWorks(ctx, lookups, got)
	if !r.Met {
		if r.Limit == w.Limit { // after an early stop, the other answers may still converge
			n.addWrongAnswersOfAllReplicas(ctx, lookups, got, w.ConfirmationSize(1))
		}
		within += r.Limit - w.Limit
		n.noteFailedQueries(lookups, got)
		state.NoteCases(n.lookupsToReportCases(what, within, r.Relapses, lookups, got)...)
		ginkgo.Fail(describe.Failure(what, within, r.Relapses, describeWrongAnswers(lookups, got)))
	}
	Asserted()
	state.MarkSetUpFinished()
	state.RecordConvergence(what, r.Took)
	return got
}

const (
	// dnsReplicas is a generous guess at the number of DNS servers (kubeadm runs two). Queries are repeated often enough to reach each of them.
	dnsReplicas = 3
	// maxConcurrentQueries keeps repeated queries from overflowing a server's socket buffer.
	maxConcurrentQueries = 32
)

// addWrongAnswersOfAllReplicas repeats each lookup that has a right answer in got, and replaces that answer if it gets a wrong one.
// Otherwise the cases of a failure would depend on which replica answered the last queries, and a baseline would list only some of them.
func (n *Network) addWrongAnswersOfAllReplicas(ctx context.Context, lookups []Lookup, got []candidate.Resolution, times int) {
	ginkgo.GinkgoHelper()
	for i, l := range lookups {
		for left := times; left > 0 && l.Want.Met(l.Question, got[i]); left -= maxConcurrentQueries {
			for _, answer := range n.resolve(ctx, slices.Repeat([]Lookup{l}, min(left, maxConcurrentQueries))) {
				if !queryFailed(answer) && !l.Want.Met(l.Question, answer) {
					got[i] = answer
				}
			}
		}
	}
}

func (n *Network) resolve(ctx context.Context, lookups []Lookup) []candidate.Resolution {
	ginkgo.GinkgoHelper()
	questions := make([]candidate.Question, len(lookups))
	for i, l := range lookups {
		questions[i] = l.Question
	}
	got, err := n.plane.Resolve(ctx, questions)
	endCheckOnError(err, "query the cluster DNS")
	return got
}

func allLookupsMet(lookups []Lookup, got []candidate.Resolution) bool {
	for i, l := range lookups {
		if !l.Want.Met(l.Question, got[i]) {
			return false
		}
	}
	return true
}

// verifyDNSWorks aborts the check if kubernetes.default.svc does not resolve. It tests that only if a query failed or no records are expected.
func (n *Network) verifyDNSWorks(ctx context.Context, lookups []Lookup, got []candidate.Resolution) {
	ginkgo.GinkgoHelper()
	failed, absent := false, false
	for i, l := range lookups {
		failed = failed || queryFailed(got[i])
		absent = absent || l.Want.absent
	}
	if !failed && !absent {
		return
	}
	control := Ask(candidate.A, "kubernetes.default.svc", RecordsWant{})
	if n.PrimaryFamily() == corev1.IPv6Protocol {
		control.Type = candidate.AAAA
	}
	answer := n.resolve(ctx, []Lookup{control})[0]
	for tries := 1; queryFailed(answer) && tries <= n.timeoutFactor; tries++ { // retry, in case the query was lost or the machine is slow
		answer = n.resolve(ctx, []Lookup{control})[0]
	}
	switch {
	case queryFailed(answer):
		Abort("control: the cluster DNS does not respond to %s: %s", control.Question, describe.Answer(answer))
	case absent && answer.Said != candidate.Found:
		Abort("control: the cluster DNS cannot resolve %s: %s", control.Question, describe.Answer(answer))
	default:
		Record("controls", "%s resolves: %s", control.Question, describe.Answer(answer))
	}
}

// maxNotedQueries limits how many failed DNS queries appear among the commands that reproduce a failure.
const maxNotedQueries = 2

// noteFailedQueries adds the first failed queries to the check's recorded steps, so that a failure shows them after the API requests.
func (n *Network) noteFailedQueries(lookups []Lookup, got []candidate.Resolution) {
	kept := 0
	for i, l := range lookups {
		if kept < maxNotedQueries && !l.Want.Met(l.Question, got[i]) {
			n.log.Add(history.Query(l.Question))
			kept++
		}
	}
}

// queryFailed reports whether a query timed out or returned an error, so that it shows nothing about the name.
func queryFailed(got candidate.Resolution) bool {
	return got.Said == candidate.Unanswered || got.Said == candidate.Failed
}

// describeWrongAnswers returns a line for each lookup whose answer is wrong.
func describeWrongAnswers(lookups []Lookup, got []candidate.Resolution) (lines []string) {
	for i, l := range lookups {
		if !l.Want.Met(l.Question, got[i]) {
			lines = append(lines, fmt.Sprintf("%s %s: expected %s, observed %s", l.Name, l.Type, l.Want.Text, describe.Answer(got[i])))
		}
	}
	return lines
}

// NameExists expects NOERROR, with or without records, if exists is true. Otherwise it expects NXDOMAIN.
func NameExists(exists bool) RecordsWant {
	if !exists {
		return RecordsWant{Text: "NXDOMAIN", absent: true, Met: func(_ candidate.Question, got candidate.Resolution) bool { return got.Said == candidate.NoName }}
	}
	return RecordsWant{Text: "NOERROR", Met: func(_ candidate.Question, got candidate.Resolution) bool {
		return got.Said == candidate.NoRecords || len(got.Records) > 0
	}}
}

// ClusterDomain returns the DNS domain that pods are configured with, without a trailing dot.
func (n *Network) ClusterDomain(ctx context.Context) string {
	ginkgo.GinkgoHelper()
	answers, err := n.plane.Resolve(ctx, []candidate.Question{{Name: "kubernetes.default.svc", Type: candidate.A}})
	endCheckOnError(err, "query the cluster DNS")
	return cmp.Or(answers[0].Domain, "cluster.local")
}

// cacheDetector recognizes a DNS cache, such as NodeLocal DNSCache: it repeats an answer with a lower TTL, whereas an authoritative
// server always gives the full TTL. A cached answer may be stale until its TTL expires, which is not a bug.
type cacheDetector struct {
	lookups             []Lookup
	lastWrongAnswers    []candidate.Resolution // one for each lookup
	longestTTL          int                    // the longest TTL of a cached answer, in seconds
	hasGrantedExtraWait bool
}

// observe detects a cache: if a wrong answer repeats the previous one with a lower TTL, it updates longestTTL.
func (c *cacheDetector) observe(answers []candidate.Resolution) {
	for i, l := range c.lookups {
		if l.Want.Met(l.Question, answers[i]) {
			continue
		}
		before := c.lastWrongAnswers[i]
		if answers[i].TTL > 0 && answers[i].TTL < before.TTL && answers[i].Said == before.Said && slices.Equal(answers[i].Records, before.Records) {
			c.longestTTL = max(c.longestTTL, before.TTL)
		}
		c.lastWrongAnswers[i] = answers[i]
	}
}

// maxCacheWait bounds the wait for a cache. kubeadm configures CoreDNS with a TTL of 30 seconds.
const maxCacheWait = 30 * time.Second

// extraWait returns how much longer to wait for cached answers to expire. It returns 0 if no cache was seen, and on every call but the first.
func (c *cacheDetector) extraWait() time.Duration {
	if c.hasGrantedExtraWait {
		return 0
	}
	c.hasGrantedExtraWait = true
	return min(maxCacheWait, time.Duration(c.longestTTL)*time.Second)
}

func (n *Network) lookupsToReportCases(step string, within time.Duration, relapses int, lookups []Lookup,
	answers []candidate.Resolution) (cases []verdict.Case) {
	for i, l := range lookups {
		c := verdict.Case{
			Met: l.Want.Met(l.Question, answers[i]), Step: step, Waited: within.Seconds(), Unstable: relapses > describe.MaxStableRelapses,
			Subject: fmt.Sprintf("the DNS response to %s %s", l.Type, l.Name), Facts: bug.Facts{Request: string(l.Type)},
			Expected: verdict.Observation{Text: l.Want.Text}, Observed: verdict.Observation{Text: describe.Answer(answers[i])},
		}
		n.session.Model.At(n.log.History(), func(cluster *recap.Cluster) { c.Facts.When = cluster.Named(l.Name) })
		if !c.Met {
			c.Facts.Observed = cmp.Or(wrongResultByDNSStatus[answers[i].Said], bug.NoAnswer)
			if l.Want.absent && answers[i].Said == candidate.Found {
				c.Facts.Observed = bug.Unexpected
			}
		}
		cases = append(cases, c)
	}
	return cases
}

var wrongResultByDNSStatus = map[candidate.Said]string{candidate.Found: bug.WrongValue, candidate.NoName: bug.NXDomain, candidate.NoRecords: bug.Missing}
