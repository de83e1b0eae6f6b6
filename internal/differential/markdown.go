package differential

import (
	"cmp"
	"fmt"
	"strings"
)

// PassedOver is a class of differences that a random test passes over.
type PassedOver struct {
	// Suite is the command that passes over it: api, endpoints or traffic.
	Suite, Name, Why, Source string
}

// results labels each decision on the page.
var results = map[Decision]string{Corrected: "Consistent", Deviation: "Known deviation", Tolerated: "Unspecified"}

// Markdown is the page that shows all cases, and what random tests pass over.
func Markdown(cases []Case, passed []PassedOver) string {
	count := map[Decision]int{}
	for _, c := range cases {
		count[c.Decided]++
	}
	var b strings.Builder
	fmt.Fprintf(&b, `# Differential testing

The reference is an independent implementation of the Kubernetes documentation. When it behaves differently from Kubernetes,
either one of them is wrong or the behavior is unspecified. Randomized tests search for such differences in the lab.

`+"```console"+`
$ conformance differential api --for 10m
$ conformance differential endpoints --for 10m
$ conformance differential dns --for 10m
$ conformance differential traffic --for 10m --proxy-mode nftables
`+"```"+`

| Suite | Compares | Does not cover |
|---|---|---|
| api | Responses to random API requests. | Protobuf request bodies; ServiceCIDRs outside the configured Service CIDR; ServiceCIDR watches and status updates; requests that follow the deletion of a ServiceCIDR or of a Service's IPAddress. |
| endpoints | EndpointSlices and Endpoints as Pods are created, changed and deleted. | Service deletion (no garbage collector runs); Pods that terminate without having been ready; changes to type ExternalName; how endpoints are split into slices. |
| dns | DNS responses for random, changing Services and EndpointSlices. | Anything that the DNS specification leaves open, such as Pod names. |
| traffic | Traffic from Pods, nodes and external clients to random, changing Services and EndpointSlices. | The share of traffic that each endpoint receives. |

No suite compares message text or values that a server chooses freely.

Inputs are generated from a seed. A difference that reproduces is minimized and printed as commands, with both responses.
It is also saved to a file that the same command can replay. The last line of output shows how to continue the run.

`+"`make differential`"+` runs every suite. For each change, CI replays the recorded cases and tries new inputs for about a minute.
Differences found with new inputs are always reported, but fail only the nightly run.

These results were measured against Kubernetes v1.37.1, on a busy machine:

| Suite | Compared | Per second | Kinds of difference |
|---|--:|--:|---|
| api, without ServiceCIDRs and IPAddresses | 846,142 requests | 280 | 11: two kube-apiserver defects (K8, `+"`api-node-port-chosen`"+`) and variants of tolerated differences |
| api, with them | 166,019 requests | 200 | 2: W28 and a kube-apiserver defect (`+"`alloc-service-cidr-dry-run`"+`) |
| endpoints | 27,621 requests in 2,404 sequences | 90 | none |
| dns, CoreDNS v1.14.6 | 158,820 queries in 6,568 zones | 1,050 | 2: a CoreDNS defect (`+"`proxy-dns-externalname-dangling`"+`) and records beyond the DNS specification |
| traffic, iptables | 21,344 topologies | 2.6 | none |
| traffic, nftables | 10,000 topologies | 5.6 | none |

## Recorded cases

`+"`fixtures/differential/`"+` holds %d edge cases with the responses of kube-apiserver v1.37.1. The reference is consistent with
Kubernetes in %d, Kubernetes deviates from a requirement in %d, and %d differ in unspecified behavior.

`+"```console"+`
$ conformance differential replay
$ conformance differential replay --kubeconfig FILE
`+"```"+`

The first command replays all cases against the reference, the second against another API server.

| Case | Request | Kubernetes | Reference | Result |
|---|---|---|---|---|
`, len(cases), count[Corrected], count[Deviation], count[Tolerated])
	for _, c := range cases {
		decision := fmt.Sprintf("%s. %s", results[c.Decided], c.Why)
		if c.Requirement != "" {
			decision += fmt.Sprintf(" (`%s`)", c.Requirement)
		}
		fmt.Fprintf(&b, "| %s: %s | %s | %s | %s | %s |\n", c.Class, c.Name, cell(c.Operation), cell(c.Kubernetes), cell(c.AnswerNow()), cell(decision))
	}
	b.WriteString(`
## Tolerated differences

The randomized tests count and report these differences but do not fail on them. Each is a known deviation or unspecified behavior.

| Suite | Name | Difference | Source |
|---|---|---|---|
`)
	for _, d := range passed {
		fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", d.Suite, d.Name, cell(d.Why), cell(cmp.Or(d.Source, "-")))
	}
	return b.String()
}

// cell is a text that does not end its cell.
func cell(text string) string {
	return strings.ReplaceAll(strings.Join(strings.Fields(text), " "), "|", `\|`)
}
