package fault

import "github.com/service-conformance/conformance/framework/spec"

// Bugs of the ipvs mode.
var (
	IPVSUnchecked = New("ipvs-unchecked", "The proxy does not detect that the kernel lacks IPVS, and keeps running.",
		spec.ProxyIPVSModulesVerified, spec.ProxyIPVSExits)
	IPVSFallsBack = New("ipvs-falls-back", "The proxy falls back to iptables mode if the kernel lacks IPVS.",
		spec.ProxyIPVSExits)
	VirtualServersKept = New("virtual-servers-kept", "An IPVS virtual server added by another process is not removed.",
		spec.ProxyIPVSDesiredState)
	RealServersNotRepaired = New("real-servers-not-repaired", "External changes to IPVS real servers are not reverted.",
		spec.ProxyIPVSPeriodicSync, spec.ProxyIPVSDesiredState)
	IPVSNotFollowing = New("ipvs-not-following", "In ipvs mode, endpoint changes are ignored.",
		spec.ProxyIPVSWatches)
	IPVSNotServed = New("ipvs-not-served", "In ipvs mode, virtual IPs are not proxied.",
		spec.ProxyIPVSBalances, spec.ProxyIPVSWatches)
	SchedulerRRRandom = New("scheduler-rr-random", "The IPVS rr scheduler selects backends at random.",
		spec.ProxyIPVSSchedulerRr)
	SchedulerLCRandom = New("scheduler-lc-random", "The IPVS lc scheduler selects backends at random.",
		spec.ProxyIPVSSchedulerLc)
	SchedulerDHRandom = New("scheduler-dh-random", "The IPVS dh scheduler selects backends at random.",
		spec.ProxyIPVSSchedulerDh)
	SchedulerSHRandom = New("scheduler-sh-random", "The IPVS sh scheduler selects backends at random.",
		spec.ProxyIPVSSchedulerSh)
	SchedulerSEDRandom = New("scheduler-sed-random", "The IPVS sed scheduler selects backends at random.",
		spec.ProxyIPVSSchedulerSed)
	SchedulerNQRandom = New("scheduler-nq-random", "The IPVS nq scheduler selects backends at random.",
		spec.ProxyIPVSSchedulerNq)
)
