//go:build linux

package main

import (
	"regexp"
	"slices"
	"strings"
)

var (
	// serviceChain matches the name of a chain that belongs to one port or endpoint of a Service. It ends in a hash.
	serviceChain = regexp.MustCompile(`^KUBE-[A-Z]+-[A-Z2-7]{16}$`)
	// labelling matches the parts of a rule that only name something: its comment, and its list of affine clients.
	labelling = regexp.MustCompile(`-m comment --comment ("[^"]*"|\S+) ?|--name \S+ `)
)

// rulesByNamespace splits the input of iptables-restore by the namespace of the Service, which the comments in the shared chains name.
// Each entry is one such rule, followed by the chains that it leads to. Names are removed, so that equal behavior gives equal text.
func rulesByNamespace(input string) map[string][]string {
	chains := map[string][]string{}
	type entry struct{ namespace, rule string }
	var entries []entry
	for line := range strings.Lines(input) {
		rule, isRule := strings.CutPrefix(strings.TrimSpace(line), "-A ")
		if !isRule {
			continue
		}
		chain, rest, _ := strings.Cut(rule, " ")
		if serviceChain.MatchString(chain) {
			chains[chain] = append(chains[chain], withoutLabels(rest))
		} else if _, comment, found := strings.Cut(rest, "--comment "); found {
			if namespace, _, found := strings.Cut(strings.TrimPrefix(comment, `"`), "/"); found && !strings.Contains(namespace, " ") {
				entries = append(entries, entry{namespace, withoutLabels(rule)})
			}
		}
	}
	var expand func(text *strings.Builder, rule, indent string)
	expand = func(text *strings.Builder, rule, indent string) {
		match, target, _ := strings.Cut(rule, "-j ")
		next, defined := chains[target]
		if defined {
			rule = match + "-j " + target[:strings.LastIndex(target, "-")]
		}
		text.WriteString(indent + rule + "\n")
		for _, r := range next {
			expand(text, r, indent+" ")
		}
	}
	rules := map[string][]string{}
	for _, e := range entries {
		var text strings.Builder
		expand(&text, e.rule, "")
		rules[e.namespace] = append(rules[e.namespace], text.String())
	}
	for _, list := range rules {
		slices.Sort(list) // kube-proxy writes the ports in random order
	}
	return rules
}

func withoutLabels(rule string) string {
	if !strings.Contains(rule, "--comment ") && !strings.Contains(rule, "--name ") {
		return rule
	}
	return labelling.ReplaceAllString(rule, "")
}
