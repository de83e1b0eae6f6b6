package coverage

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// Choice is one Service of a random history. It has a value for each dimension of one of the two tables from which the fixed plans are made, so a new
// value or dimension of either table reaches the histories too.
type Choice struct {
	// ofPairs selects the table: Dimensions with the values in pairs, or else ruleDimensions with those in rules.
	ofPairs bool
	pairs   chosenValues
	rules   serviceConfig

	// These fields vary what the plans vary outside the tables. If they are set, they replace the table's affinity timeout, selector and endpoints.
	timeout   int32
	selector  scenario.Selector
	endpoints [scenario.AllPods]endpointState
}

// endpointState is a key of conditionsByState, or absentEndpoint. The zero value leaves an endpoint as the dimensions have it.
type endpointState string

const absentEndpoint endpointState = "absent"

var conditionsByState = map[endpointState]scenario.Endpoint{
	"ready": readyEndpoint(), "unready": endpointWith(false, false, false), "terminating": drainingEndpoint, "terminated": endpointWith(false, false, true),
}

// Supported reports whether the implementation and the cluster support all of the requirements.
type Supported = func(needs []spec.ID) bool

// PlainChoices returns Services that differ only in how they are reached: by an external IP or a load balancer IP, each with node ports, and by a
// cluster IP with a selector. Whatever is not supported is left out.
func PlainChoices(supported Supported) (all []Choice) {
	for _, values := range [][]string{{nodePortType, oneExternalIP}, {oneIngress, nodePortType}, {"spec.selector=two-pods"}} {
		all = append(all, Choice{rules: serviceConfig{}.addSupported(supported, append(values, "spec.ports=same-number")...)})
	}
	return all
}

// RandomChoice draws a valid Service. Each of the traffic rules is on in about half of the draws.
func RandomChoice(random *rand.Rand, supported Supported) Choice {
	c := Choice{ofPairs: random.IntN(3) == 0}
	if c.ofPairs {
		c.pairs = randomValues(random)
		c.pairs[dimensionIndex("neighbor")], c.pairs[dimensionIndex("order")] = 0, 0
		_, c.pairs = c.pairs.draft(func(v *dimensionValue) bool { return supported(v.needs) })
		return c
	}
	c.rules = c.rules.addSupported(supported, pick(random, exposureOptions)...)
	for _, rule := range []string{clientIPAffinity, internalLocal, externalLocal} {
		if random.IntN(2) == 0 {
			c.rules = c.rules.addSupported(supported, rule)
		}
	}
	for range random.IntN(24) {
		if next := c.Changed(random, supported); next.isValid(supported) {
			c = next
		}
	}
	if random.IntN(4) > 0 { // a session is followed through later changes only if it has a long timeout and usable endpoints
		c.timeout, c.endpoints = 0, [scenario.AllPods]endpointState{}
	}
	// Drawing by value favors the dimensions that have many, such as the lists of addresses and ports.
	for range 6 {
		next, value := c, pick(random, allValueIndexes)
		if next.rules = c.rules.force(value); value.dimension < len(ruleDimensionsOfHistories) && next.isValid(supported) {
			c = next
		}
	}
	return c
}

func pick[T any](random *rand.Rand, from []T) T { return from[random.IntN(len(from))] }

// Histories have their own neighbors, orders of creation and updates, and they provision no load balancer, because each costs time or money.
var (
	dimensionsOfHistories = slices.DeleteFunc(indexes(len(Dimensions)), func(i int) bool {
		return slices.Contains([]string{"provisioned", "neighbor", "order"}, Dimensions[i].Name)
	})
	ruleDimensionsOfHistories = indexes(valueIndexByName[enabledByUpdate].dimension)
)

func indexes(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	return all
}

// Changed returns c with another value in one dimension, and with the values that this one depends on. The result may be invalid, or equal to c.
func (c Choice) Changed(random *rand.Rand, supported Supported) Choice {
	name := ""
	switch random.IntN(8) {
	case 0:
		state := pick(random, []endpointState{"", absentEndpoint, "ready", "unready", "terminating", "terminated"})
		c.endpoints[random.IntN(scenario.AllPods)] = state
		if random.IntN(2) == 0 {
			c.endpoints = [scenario.AllPods]endpointState(slices.Repeat([]endpointState{state}, scenario.AllPods))
		}
		return c
	case 1:
		return c.WithRandomTimeout(random)
	case 2, 3:
		name = pick(random, []string{"spec.sessionAffinity", "spec.internalTrafficPolicy", "spec.externalTrafficPolicy", "endpoints.addresses"})
	}
	if c.ofPairs {
		i := dimensionIndex(name)
		if i < 0 {
			i = pick(random, dimensionsOfHistories)
		}
		_, c.pairs = c.pairs.with(i, uint8(random.IntN(len(Dimensions[i].values)+1))).draft(func(v *dimensionValue) bool { return supported(v.needs) })
		return c
	}
	i := slices.IndexFunc(ruleDimensions[:], func(d ruleDimension) bool { return d.dimension == name })
	if i < 0 {
		i = pick(random, ruleDimensionsOfHistories)
	}
	c.rules = c.rules.force(valueIndex{i, random.IntN(len(ruleDimensions[i].values))})
	return c
}

// force returns s with value c and its prerequisites, in place of whatever conflicts with them.
func (s serviceConfig) force(c valueIndex) serviceConfig {
	for _, name := range c.definition().prerequisites {
		s = s.force(valueIndexByName[name])
	}
	return s.replace(c)
}

// WithRandomTimeout returns c with one of the affinity timeouts of the plans, or with any of up to a minute. It matters only with session affinity.
func (c Choice) WithRandomTimeout(random *rand.Rand) Choice {
	c.timeout = pick(random, pick(random, [][]int32{shortTimeouts, longTimeouts, {scenario.ShortTimeout, 6, 6 + random.Int32N(55)}}))
	return c
}

// WithBackends returns c with exactly these ready endpoints. If c has a selector, it gets one of three others instead, depending on the first of them.
func (c Choice) WithBackends(pods ...int) Choice {
	c.selector = []scenario.Selector{scenario.OnePod, scenario.FrontHalf, scenario.BackHalf}[pods[0]%3]
	for pod := range scenario.Backends {
		c.endpoints[pod] = absentEndpoint
		if slices.Contains(pods, pod) {
			c.endpoints[pod] = "ready"
		}
	}
	return c
}

func (c Choice) isValid(supported Supported) bool {
	_, ok := c.State(supported)
	return ok
}

// State returns the Service, whose ID is 0, and its EndpointSlices. It returns false if they are invalid or not supported.
func (c Choice) State(supported Supported) (scenario.State, bool) {
	d, ok := c.draft(supported)
	if !ok || c.timeout != 0 && !supported(requirements(spec.ProxyAffinityTimeout)) {
		return scenario.State{}, false
	}
	if d.Affinity && c.timeout != 0 {
		d.AffinityTimeout = c.timeout
	}
	inHostNetwork := d.Selector == scenario.HostNetwork || slices.ContainsFunc(d.pods, func(pod int) bool { return pod >= scenario.Backends })
	if d.Selector != "" && c.selector != "" && !inHostNetwork {
		d.Selector = c.selector
	}
	d.pods = slices.DeleteFunc(slices.Clone(d.pods), func(pod int) bool { return c.endpoints[pod] == absentEndpoint })
	for pod, state := range c.endpoints {
		conditions, set := conditionsByState[state]
		if !set || inHostNetwork != (pod >= scenario.Backends) || d.Mirrored && !*conditions.Ready {
			continue
		}
		if !slices.Contains(d.pods, pod) {
			d.pods = append(d.pods, pod)
		}
		editEachEndpoint(func(e *scenario.Endpoint) {
			if e.Pod == pod {
				e.Ready, e.Serving, e.Terminating = conditions.Ready, conditions.Serving, conditions.Terminating
			}
		})(d)
	}
	return d.buildState(d.IPFamilies()), true
}

func (c Choice) draft(supported Supported) (*draft, bool) {
	if c.ofPairs {
		d, _ := c.pairs.draft(nil)
		return d, true
	}
	return c.rules.draft(supported)
}

// Values returns what c has other than the defaults, each as "dimension=value".
func (c Choice) Values() (all []string) {
	for i, chosen := range c.pairs {
		if chosen != 0 {
			all = append(all, Dimensions[i].Name+"="+Dimensions[i].values[chosen-1].name)
		}
	}
	for i, chosen := range c.rules {
		if chosen > 1 {
			all = append(all, c.rules.valueIndexFor(i).String())
		}
	}
	for pod, state := range c.endpoints {
		if state != "" {
			all = append(all, fmt.Sprintf("endpoint on node %d=%s", pod%scenario.Nodes, state))
		}
	}
	if c.timeout != 0 && slices.Contains(all, clientIPAffinity) {
		all = append(all, fmt.Sprint("timeoutSeconds=", c.timeout))
	}
	return all
}
