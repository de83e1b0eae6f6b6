package check

import (
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/spec"
)

// Option refines a declaration.
type Option func(*Declaration)

// OnEachServiceCIDR runs the check once for each range, each on a control plane that has this range. The body computes its
// demands from cp.CIDR(), so the ranges may be replaced (--service-cidr). Two ranges joined by a comma are dual stack.
func OnEachServiceCIDR(cidrs ...string) Option {
	return func(d *Declaration) { d.ServiceCIDRs = append(d.ServiceCIDRs, cidrs...) }
}

// OnServiceCIDR runs the check on exactly this range, whose numbers the document states. --service-cidr does not replace it.
func OnServiceCIDR(cidr string) Option {
	return func(d *Declaration) { d.ServiceCIDRs, d.FixedRange = append(d.ServiceCIDRs, cidr), true }
}

// DualStack runs the check on a control plane with ranges of both families.
func DualStack() Option {
	return func(d *Declaration) { d.DualStack = true; d.Needs = append(d.Needs, spec.DualStack) }
}

// SingleStack runs the check on a control plane with a range of one family only.
func SingleStack() Option {
	return func(d *Declaration) { d.Needs = append(d.Needs, spec.SingleStack) }
}

// Exclusive gives the check a control plane of its own, on which nobody else creates Services. For checks that fill a
// range, count its addresses or observe their order. On a disposable cluster, a few other Services may already exist.
func Exclusive() Option {
	return func(d *Declaration) {
		d.Exclusive = true
		d.Needs = append(d.Needs, spec.ExhaustibleRange)
	}
}

// PreferExclusive gives the check a dedicated control plane if the environment can provide one. Otherwise, as on a cluster with real
// workloads, the check shares the control plane, so it must be correct and harmless alongside other clients.
func PreferExclusive() Option { return func(d *Declaration) { d.Exclusive = true } }

// WithoutDNSService is Exclusive for a check that needs the address of the cluster's DNS Service, which is removed meanwhile.
func WithoutDNSService() Option {
	return func(d *Declaration) { d.WithoutDNS = true; Exclusive()(d) }
}

// NodePorts asks for a control plane with this node-port range ("30000-30063"), exclusively.
func NodePorts(r string) Option {
	return func(d *Declaration) { d.NodePorts = r; Exclusive()(d) }
}

// Needs adds capabilities to those that the requirements name.
func Needs(cs ...spec.Capability) Option {
	return func(d *Declaration) { d.Needs = append(d.Needs, cs...) }
}

// Versions restricts the check to Kubernetes versions (spec.ParseVersions), beyond what its requirements say.
func Versions(constraint string) Option {
	return func(d *Declaration) { d.Versions = append(d.Versions, constraint) }
}

// Also binds the check to further requirements.
func Also(ids ...spec.ID) Option {
	return func(d *Declaration) { d.Requirements = append(d.Requirements, ids...) }
}

// Aside binds the check to further requirements, which only demands inside of Deciding are about: a failure of any other leaves them undecided.
func Aside(ids ...spec.ID) Option {
	return func(d *Declaration) {
		d.Requirements = append(d.Requirements, ids...)
		d.Aside = append(d.Aside, ids...)
	}
}

// MayFail names requirements that the check does not set out to test, but can find broken. --focus on one of them selects the check.
func MayFail(ids ...spec.ID) Option {
	return func(d *Declaration) { d.MayFail = append(d.MayFail, ids...) }
}

// Slow leaves the check out unless the run asks for slow checks. That is missing evidence, unless the check also has Deepens.
func Slow() Option { return func(d *Declaration) { d.Slow = true } }

// Deepens says that the check adds depth to requirements that other checks decide. A run may leave it out to save time, and
// lacks no evidence if it has decided all of them. Without arguments, they are those that the check is bound to so far.
func Deepens(ids ...spec.ID) Option {
	return func(d *Declaration) {
		if d.Deepens = slices.Clone(ids); len(ids) == 0 {
			d.Deepens = slices.Clone(d.Requirements)
		}
	}
}

// Alone runs the check while no other one runs. A busy machine cannot tell a second of waiting from a second of work.
// Such checks come last; let them be short.
func Alone() Option { return func(d *Declaration) { d.Alone = true } }

// AloneUnless is Alone where the candidate does not offer the capability: there the check does to what all share what it would do to something of its own.
func AloneUnless(c spec.Capability) Option { return func(d *Declaration) { d.AloneUnless = c } }

// OwnNodes says how many nodes the check adds at most. One that needs spec.OwnNodes or spec.ProxyConfiguration adds one if it does not say.
func OwnNodes(n int) Option { return func(d *Declaration) { d.DeclaredNodes = n } }

// Backends declares that the check runs up to n pods per node on a two-node cluster. Use it only if n exceeds contract.UsualBackends.
func Backends(n int) Option { return func(d *Declaration) { d.Backends = n } }

// LoadBalancers declares that the check has at most n Services at a time for which the implementation provisions a real load balancer.
func LoadBalancers(n int) Option { return func(d *Declaration) { d.LoadBalancers = n } }

// Disruptive keeps a check from running on clusters with real workloads. reason says what the check does: "it floods the proxy with updates".
// The option is needed only for risks that no single API request reveals, because unsafe requests are blocked on such clusters anyway.
func Disruptive(reason string) Option { return func(d *Declaration) { d.Disruptive = reason } }

// Long lets the check begin before others, with those that stand in the same container. It waits for seconds that
// others can use, and would delay the end of the run. It doubles defaultTrafficTimeout.
func Long() Option { return func(d *Declaration) { d.Long = true } }

// Timeout replaces the default time limit of one minute, or three for a check that sends traffic.
func Timeout(t time.Duration) Option { return func(d *Declaration) { d.Timeout = t } }

// Exploring marks a check that searches for bugs at random. Such checks run only if Setup.Explore or Setup.Replay is set, and then no others run.
// They are not in the catalogue, so other runs and certificates do not count them as missing. name identifies the search in its findings.
// The check's title must begin with "explored: ". It is not a stable API.
func Exploring(name string) Option { return func(d *Declaration) { d.Search = name } }

// KeepsTimeline makes the check record which backend answered each client over time, as evidence in the report.
func KeepsTimeline() Option { return func(d *Declaration) { d.Timeline = true } }

// Claiming limits the check to implementations that claim these features, in addition to the features of its requirements.
func Claiming(features ...string) Option {
	return func(d *Declaration) { d.Claiming = append(d.Claiming, features...) }
}
