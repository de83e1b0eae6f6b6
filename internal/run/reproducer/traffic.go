package reproducer

import (
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

// maxPauseSeconds is the longest pause that a script makes, in seconds.
const maxPauseSeconds = 120

func familyOf(a netip.Addr) string {
	if a.Is4() {
		return "IPv4"
	}
	return "IPv6"
}

func (p *plan) validatePodAndAddVariables(s *step) error {
	pod := s.Pod
	if !dnsNamePattern.MatchString(pod.Name) || pod.Action != transcript.Start && p.podStartStep(pod.Name) == nil {
		return errMalformed
	}
	if pod.Action != transcript.Start {
		return nil
	}
	if node := p.variableByValue[pod.Node]; node == nil || node.kind != nodeName {
		return noScriptErrorf("the check runs a pod on a node of its own")
	}
	for _, a := range pod.Addresses {
		if !pod.HostNetwork {
			p.addVariable(variable{kind: address, value: a, step: s})
		}
	}
	return nil
}

func (p *plan) podStartStep(name string) *step {
	for _, s := range p.steps {
		if s.Pod != nil && s.Pod.Action == transcript.Start && s.Pod.Name == name {
			return s
		}
	}
	return nil
}

// chooseProbe chooses which of the step's probes the script sends. It prefers one with the same client and destination as the final, failed step,
// then one that expects a response from a pod, then one that is sent from a pod.
func (p *plan) chooseProbe(s *step) {
	final := p.Steps[len(p.Steps)-1].Probes
	best := -1
	for i := range s.Probes {
		probe := &s.Probes[i]
		to, err := netip.ParseAddrPort(probe.To)
		node := p.variableByValue[probe.Node]
		if err != nil || p.podStartStep(probe.Pod) == nil && (node == nil || node.kind != nodeName) || !p.addressExistsInScript(to.Addr()) {
			continue
		}
		score := 0
		if slices.ContainsFunc(final, func(f transcript.Probe) bool { return f.To == probe.To && f.Pod == probe.Pod && f.Node == probe.Node }) {
			score += 4
		}
		if slices.ContainsFunc(probe.Allowed, isPodResponse) {
			score += 2
		}
		if probe.Pod != "" {
			score++
		}
		if score > best {
			best, s.probe, s.host, s.port = score, probe, p.templateOf(to.Addr().String()), p.templateOf(strconv.Itoa(int(to.Port())))
		}
	}
}

// addressExistsInScript reports whether the recorded address exists when the script runs, because a variable holds it or a request assigns it to a Service.
func (p *plan) addressExistsInScript(a netip.Addr) bool {
	inCluster := slices.ContainsFunc(p.cidrs, func(cidr netip.Prefix) bool { return cidr.Contains(a) })
	return p.variableByValue[a.String()] != nil || p.isLiteral[a.String()] && (inCluster || contract.IsExternal(a))
}

func isPodResponse(outcome string) bool { return strings.Contains(outcome, ":") }

var (
	zoneFieldPattern    = regexp.MustCompile(`"zone"|forZones|trafficDistribution|topology`)
	shortTimeoutPattern = regexp.MustCompile(`"timeoutSeconds":\d\d?\b`)
)

// planTrafficScript returns an error unless a script can repeat the failed probe reliably. It also drops the steps that are not needed.
func (p *plan) planTrafficScript() error {
	last := p.steps[len(p.steps)-1]
	if last.probe == nil || !last.probe.Failed {
		return noScriptErrorf("the failed probe goes to an address that only this cluster has")
	}
	bodies := ""
	for _, s := range p.steps {
		switch {
		case s.Request != nil:
			bodies += s.Request.Body
		case s.Pod == nil && len(s.Probes) == 0 && s.Seconds > maxPauseSeconds:
			return noScriptErrorf("the check waits for more than %d seconds", maxPauseSeconds)
		}
	}
	if zoneFieldPattern.MatchString(bodies) {
		return noScriptErrorf("the result depends on the zones of the nodes")
	}
	if strings.Contains(bodies, `"ClientIP"`) {
		if last.probe.Answered && last.probe.Spread == "" || shortTimeoutPattern.MatchString(bodies) {
			return noScriptErrorf("the result depends on which pod session affinity happens to choose, or on when it expires")
		}
		p.allowAnyPod()
	}
	p.steps = slices.DeleteFunc(p.steps, func(s *step) bool { return len(s.Probes) > 0 && s.probe == nil })
	p.dropUnusedPods()
	otherFamily := map[string]string{"IPv4": "IPv6", "IPv6": "IPv4"}[familyOf(p.cidrs[0].Addr())]
	if strings.Contains(bodies, otherFamily) || strings.Contains(bodies, "RequireDualStack") {
		p.raiseClusterRequirement(transcript.SameFamilies)
	}
	for _, s := range p.steps {
		if slices.ContainsFunc(p.variablesIn(s), func(v *variable) bool { return v.kind == address && v.family() == otherFamily }) {
			p.raiseClusterRequirement(transcript.SameFamilies)
		}
		if p.dependsOnClusterRanges(s) {
			p.raiseClusterRequirement(transcript.SameRanges)
		}
	}
	return p.checkAllowedRequests()
}

func (v *variable) family() string {
	a, _ := netip.ParseAddr(v.value) // if the transcript is malformed, either family will do
	return familyOf(a)
}

// allowAnyPod makes the probes accept a response from any pod, because session affinity may choose another pod when the script runs.
func (p *plan) allowAnyPod() {
	for _, s := range p.steps {
		if s.probe != nil && s.probe.Spread != transcript.EachPod && slices.ContainsFunc(s.probe.Allowed, isPodResponse) {
			relaxed := *s.probe
			relaxed.Allowed = append(slices.DeleteFunc(slices.Clone(relaxed.Allowed), isPodResponse), "any-pod")
			s.probe = &relaxed
		}
	}
}

// dropUnusedPods drops the steps of pods that no Service can select, that send no probe, and whose address no step uses. It keeps host-network pods.
func (p *plan) dropUnusedPods() {
	used := map[string]bool{}
	for _, s := range p.steps {
		for _, v := range p.variablesIn(s) {
			if v.step != nil && v.step.Pod != nil {
				used[v.step.Pod.Name] = true
			}
		}
		if s.probe != nil {
			used[s.probe.Pod] = true
		}
		if s.Pod != nil && (s.Pod.HostNetwork || p.mayBeSelected(s.Pod)) {
			used[s.Pod.Name] = true
		}
	}
	p.steps = slices.DeleteFunc(p.steps, func(s *step) bool { return s.Pod != nil && !used[s.Pod.Name] })
	for _, s := range p.steps {
		if s.probe != nil && s.probe.Spread != transcript.EachPod {
			shorter := *s.probe
			shorter.Allowed = slices.DeleteFunc(slices.Clone(shorter.Allowed), func(outcome string) bool {
				pod, _, answer := strings.Cut(outcome, ":")
				return answer && !used[pod]
			})
			s.probe = &shorter
		}
	}
}

// mayBeSelected reports whether a Service may select the pod, that is, whether any request contains one of its label values.
func (p *plan) mayBeSelected(pod *transcript.Pod) bool {
	for _, value := range pod.Labels {
		if p.isLiteral[value] {
			return true
		}
	}
	return false
}
