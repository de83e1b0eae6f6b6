// Package traffic compares how the reference and a real implementation route traffic. Start at Random, which generates a
// scenario, and Observer, which sends its probes.
package traffic

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/selfcheck/differential/pair"
)

const (
	// referenceSampleSize is the sample size on the reference. With eight endpoints, the chance of missing one is below 1e-9.
	referenceSampleSize = 200
	// initialRealSampleSize is the size of the first sample on the real proxy. A larger sample follows if the first misses an endpoint.
	initialRealSampleSize = 10
	// maxMissProbability bounds the probability of missing an endpoint by chance.
	maxMissProbability = 1e-9
)

// requestsToReachAll returns how many requests are needed to reach each of n endpoints, except with probability maxMissProbability.
func requestsToReachAll(n int) int {
	if n < 2 {
		return initialRealSampleSize
	}
	return int(math.Ceil((math.Log(maxMissProbability) - math.Log(float64(n))) / math.Log(1-1/float64(n))))
}

// Patience is how long the real proxy may take to apply a new scenario state.
const Patience = 12 * time.Second

// Parse reads a saved scenario.
func Parse(data []byte) (scenario.Scenario, error) {
	s, err := scenario.Parse(data)
	if err == nil && slices.ContainsFunc(s.States, func(state scenario.State) bool { return len(state.Questions) > 0 }) {
		err = errors.New("it has questions: replay it with differential dns")
	}
	return s, err
}

// Observer implements pair.Observer.
type Observer struct{}

// Prepare starts the backends and a client pod on each node.
func (Observer) Prepare(ctx context.Context, side *pair.Side) error {
	pods := make([]candidate.Pod, backendCount+nodeCount)
	errs := make([]error, len(pods))
	var starts sync.WaitGroup
	for i := range pods {
		pod := candidate.Pod{PodName: candidate.PodName{Namespace: side.Namespace, Name: fmt.Sprint("client-", i%nodeCount)}, Node: side.Nodes[i%nodeCount].Name}
		if i < backendCount {
			pod.Name = fmt.Sprint(backendPrefix, i)
			for _, number := range []int{firstBackendPort, secondBackendPort} {
				pod.Ports = append(pod.Ports, candidate.PodPort{Protocol: corev1.ProtocolTCP, Number: number}, candidate.PodPort{Protocol: corev1.ProtocolUDP, Number: number})
			}
		} else {
			side.ClientPods[i%nodeCount].Pod = pod.PodName
		}
		starts.Go(func() { pods[i], errs[i] = side.Plane.StartPod(ctx, pod) })
	}
	starts.Wait()
	side.Backends = pods[:backendCount]
	side.AddressOf = func(client candidate.Client, family corev1.IPFamily) netip.Addr { // returns the zero Addr for a client that is not a pod
		for _, pod := range pods {
			for _, a := range pod.Addresses {
				if pod.PodName == client.Pod && a.Is4() == (family == corev1.IPv4Protocol) {
					return a
				}
			}
		}
		return netip.Addr{}
	}
	return errors.Join(errs...)
}

// ForReference turns session affinity off, so that the reference shows every endpoint that a client may reach.
func (Observer) ForReference(s scenario.Scenario) scenario.Scenario {
	s = scenario.Clone(s)
	for _, state := range s.States {
		for i := range state.Services {
			state.Services[i].Affinity = false
		}
	}
	return s
}

// Compare sends the state's probes to both sides. It retries the real side until its results match the reference's, for at most the given duration.
func (Observer) Compare(ctx context.Context, reference, other pair.Placed, s *scenario.State, patience time.Duration) ([]pair.Difference, error) {
	want, err := sendProbes(ctx, reference, s.Probes, referenceSampleSize)
	if err != nil {
		return nil, err
	}
	pending := make([]int, len(s.Probes))
	for i := range pending {
		pending[i] = i
	}
	latest := make([]Seen, len(s.Probes))
	for began := time.Now(); len(pending) > 0; {
		late := time.Since(began) >= patience
		allTolerated := len(latest[pending[0]]) > 0
		if pending, err = retryProbes(ctx, other, s, want, latest, pending); err != nil {
			return nil, err
		}
		for _, i := range pending {
			allTolerated = allTolerated && toleranceOf(s, &s.Probes[i], want[i], latest[i]) != nil
		}
		if late || allTolerated && time.Since(began) > patience/4 {
			break
		}
		if len(pending) > 0 {
			if err := pair.Pause(ctx, patience/60); err != nil {
				return nil, err
			}
		}
	}
	var differences []pair.Difference
	for _, i := range pending {
		d := pair.Difference{Test: s.Probes[i], Reference: want[i].String(), Real: latest[i].String()}
		d.Kind = pair.Classify(fmt.Sprintf("%s to %s", s.Probes[i].From, s.Probes[i].To), maskBackendNumbers(d.Reference), maskBackendNumbers(d.Real))
		if t := toleranceOf(s, &s.Probes[i], want[i], latest[i]); t != nil {
			d.Tolerated = t.Name
		}
		differences = append(differences, d)
	}
	return differences, nil
}

// retryProbes sends the probes whose indexes are in pending, stores their results in latest, and returns the indexes that still differ.
func retryProbes(ctx context.Context, other pair.Placed, s *scenario.State, want, latest []Seen, pending []int) (still []int, err error) {
	byRequestCount := map[int][]int{}
	for _, i := range pending {
		requests := initialRealSampleSize
		if want[i].countBackendResults() == 0 {
			requests = 2 // fewer, because an unanswered request may wait for a timeout
		}
		byRequestCount[requests] = append(byRequestCount[requests], i)
	}
	hasAffinity := func(i int) bool {
		v := s.Service(s.Probes[i].Service)
		return v != nil && v.Affinity
	}
	var sparse []int // probes that may have missed an endpoint by chance
	for requests, indexes := range byRequestCount {
		seen, err := sendProbes(ctx, other, probesAt(s.Probes, indexes), requests)
		if err != nil {
			return nil, err
		}
		for k, i := range indexes {
			latest[i] = seen[k]
			switch {
			case !isSubset(seen[k], want[i]) || hasAffinity(i) && len(seen[k]) > 1:
				still = append(still, i)
			case !hasAffinity(i) && len(seen[k]) < len(want[i]):
				sparse = append(sparse, i)
			}
		}
	}
	for _, i := range sparse {
		seen, err := sendProbes(ctx, other, probesAt(s.Probes, []int{i}), requestsToReachAll(len(want[i])))
		if err != nil {
			return nil, err
		}
		latest[i] = seen[0]
		if !isSubset(latest[i], want[i]) || len(latest[i]) < len(want[i]) {
			still = append(still, i)
		}
	}
	return still, nil
}

func probesAt(probes []scenario.Probe, indexes []int) (chosen []scenario.Probe) {
	for _, i := range indexes {
		chosen = append(chosen, probes[i])
	}
	return chosen
}

func isSubset(seen, want Seen) bool {
	for what := range seen {
		if !want[what] {
			return false
		}
	}
	return true
}
