package fault

import "github.com/service-conformance/conformance/framework/spec"

// The type of a Service and its cluster IPs.
var (
	TypeDefaultNodePort = New("type-default-nodeport", "spec.type defaults to NodePort.", spec.APITypeDefault)
	TypeNotValidated    = New("type-not-validated", "spec.type accepts any string.", spec.APITypeValues)
	TypeIncomplete      = New("type-incomplete", "Type ExternalName is not recognized.", spec.APITypeValues)
	TypeNoNodePorts     = New("type-no-node-ports", "NodePort and LoadBalancer Services are assigned no node ports.", spec.APITypeNodePort, spec.APITypeLoadBalancer)

	ClusterIPNotAssigned = New("cluster-ip-not-assigned", "A Service gets a cluster IP only if the client requests a specific one.",
		spec.APIClusterIPAssigned, spec.APITypeClusterIP, spec.APITypeNodePort, spec.APITypeLoadBalancer, spec.APIClusterIPFromExternalName, spec.AllocDynamicAssigned)
	ClusterIPsInOrder = New("cluster-ips-in-order", "Cluster IPs are allocated sequentially.", spec.APIClusterIPRandom, spec.AllocDynamicRandom, spec.AllocRangeIPv664)
	ClusterIPIgnored  = New("cluster-ip-ignored", "A requested cluster IP is ignored and a different one is allocated.",
		spec.APIClusterIPChosen, spec.APIClusterIPsChosen, spec.APIClusterIPFromExternalName, spec.APIClusterIPsFromClusterIP, spec.APIDualStackUpgrade)
	ClusterIPReplaced = New("cluster-ip-replaced", "An unavailable cluster IP is replaced with a different one.",
		spec.APIClusterIPOutOfRange, spec.APIClusterIPInUse, spec.APIClusterIPsChosen, spec.APIClusterIPFromExternalName, spec.APIDualStackUpgradeRefused, spec.AllocDuplicateRefused, spec.AllocStaticExact, spec.AllocStaticOutOfRange)
	ClusterIPOtherFamily = New("cluster-ip-other-family", "A cluster IP from an IP family that is not configured in the cluster is ignored.", spec.APIClusterIPOutOfRange)
	ClusterIPLenient     = New("cluster-ip-lenient", "A clusterIP that is not an IP address is ignored.", spec.APIClusterIPSyntax, spec.APIClusterIPsValues)
	ClusterIPNotStrict   = New("cluster-ip-not-strict", "Cluster IPs with leading zeros or in IPv4-mapped form are accepted.", spec.APIClusterIPStrict)
	ClusterIPMutable     = New("cluster-ip-mutable", "An update can change cluster IPs, without allocating or releasing them.",
		spec.APIClusterIPImmutable, spec.APIClusterIPsSecondaryImmutable)
	ClusterIPNotKept = New("cluster-ip-not-kept", "Cluster IPs that an update omits are not preserved.", spec.APIClusterIPKept, spec.AllocWellKnownStays, spec.APITypeChange)

	HeadlessAssigned = New("headless-assigned", "A headless Service is assigned a cluster IP like any other.",
		spec.APIClusterIPNone, spec.APIClusterIPsAssigned, spec.APIClusterIPFromExternalName, spec.APITypeChangeHeadless)
	HeadlessAnyType = New("headless-any-type", "A NodePort or LoadBalancer Service can be headless.", spec.APIHeadlessType)

	ClusterIPsNotShown          = New("cluster-ips-not-shown", "clusterIPs is left empty.", spec.APIClusterIPsAssigned, spec.APIClusterIPsFromClusterIP)
	ClusterIPsContradiction     = New("cluster-ips-contradiction", "If clusterIP and clusterIPs disagree, clusterIPs[0] is used.", spec.APIClusterIPsFirst)
	ClusterIPsEmptyEntry        = New("cluster-ips-empty-entry", "An empty entry of clusterIPs is stored.", spec.APIClusterIPsEmptyEntry)
	ClusterIPsTruncated         = New("cluster-ips-truncated", "Entries of clusterIPs after the second one are dropped.", spec.APIClusterIPsAtMostTwo)
	ClusterIPsOfOneFamily       = New("cluster-ips-of-one-family", "A second address of the same family is dropped.", spec.APIClusterIPsOnePerFamily)
	ClusterIPsOtherFamilies     = New("cluster-ips-other-families", "clusterIPs does not have to match ipFamilies.", spec.APIClusterIPsMatchFamilies)
	ClusterIPsFamilyNotInferred = New("cluster-ips-family-not-inferred", "ipFamilies is not inferred from the requested cluster IPs.", spec.APIClusterIPsMatchFamilies, spec.APIIPFamilyPolicyKept)
)
