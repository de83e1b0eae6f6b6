package differential

import (
	"regexp"
	"strings"
)

// Tolerance is a known kind of difference that is counted but does not fail the test.
type Tolerance struct {
	// Name identifies the tolerance in a run's counts.
	Name string
	// Case optionally names the case in fixtures/differential that shows the difference. Why describes what each server does.
	Case, Why string
	// Ends is true if the servers hold different objects afterwards, so that the sequence cannot continue.
	Ends bool

	appliesTo func(d *Told) bool
}

// Tolerances lists all tolerances. The first one that matches applies.
var Tolerances = []Tolerance{
	{
		Name: "status-creates", Case: "status-creates", Ends: true, Why: "The reference returns 404 for a status update of a nonexistent Service. kube-apiserver creates the Service or reports a different error.",
		appliesTo: func(d *Told) bool {
			return d.What == "code" && d.Reference == "404" && strings.Contains(d.Request.Request, "/status") && (strings.HasPrefix(d.Request.Request, "PUT ") || d.Request.Type == applyPatch)
		},
	},
	{
		Name: "server-error-for-a-bad-request", Case: "apply-without-typed-form", Why: "For a malformed request, the reference returns 400 or 422 and kube-apiserver returns 500.",
		appliesTo: func(d *Told) bool {
			return d.What == "code" && (d.Reference == "400" || d.Reference == "422") && d.Real == "500"
		},
	},
	{
		Name: "external-name-with-node-port", Ends: true, Why: "The reference rejects a nodePort on an ExternalName Service. kube-apiserver accepts it.",
		appliesTo: func(d *Told) bool {
			return strings.Contains(d.Request.Request, "/services") && (d.What == "causes" || d.What == "code" && d.Reference == "422") && mayBeExternalNameNodePort(d)
		},
	},
	{
		Name: "external-name-with-cluster-ip", Case: "externalname-with-cluster-ip", Ends: true, Why: "The reference rejects an update to type ExternalName that sets a cluster IP. kube-apiserver stores the address.",
		appliesTo: func(d *Told) bool {
			put := strings.HasPrefix(d.Request.Request, "PUT ") && strings.Contains(d.Request.Body, "ExternalName") && strings.Contains(d.Request.Body, `"clusterIP"`)
			return put && (d.What == "code" && d.Reference == "422" && d.Real == "200" || d.What == "causes" && strings.Contains(d.Reference, "spec.clusterIPs") && d.Real == "[]")
		},
	},
	{
		Name: "items-without-kind", Why: "The reference omits kind from the items of a metadata-only list.",
		appliesTo: func(d *Told) bool {
			return strings.HasPrefix(d.Request.Accept, metadataListType) && (strings.HasSuffix(d.What, ".kind") || strings.HasSuffix(d.What, ".apiVersion"))
		},
	},
	{
		Name: "dry-run-takes-nothing", Ends: true, Why: "In a dry run, kube-apiserver returns a node port or cluster IP that it could not allocate. The reference returns an allocatable one.",
		appliesTo: func(d *Told) bool {
			return isDryRun(d) && (strings.HasSuffix(d.What, "odePort") || strings.HasPrefix(d.What, "spec.clusterIP"))
		},
	},
	{
		Name: "dry-run-address-in-use", Why: "The reference rejects a dry run that requests an allocated cluster IP. kube-apiserver checks only that it is within the Service CIDR.",
		appliesTo: func(d *Told) bool {
			return isDryRun(d) && strings.Contains(d.Request.Body, `"clusterIP`) && d.What == "code" && d.Reference == "422" && strings.HasPrefix(d.Real, "20")
		},
	},
	{
		Name: "dry-run-of-several-ranges", Why: "With several ServiceCIDRs, kube-apiserver intermittently rejects a dry run because it consults an arbitrary one. This happens before it checks whether the Service exists.",
		appliesTo: func(d *Told) bool {
			return isDryRun(d) && strings.Contains(d.Request.Request, "/services") && d.What == "code" && (strings.HasPrefix(d.Reference, "20") || d.Reference == "409") && d.Real == "422"
		},
	},
	{
		Name: "columns-of-ip-addresses", Case: "ipaddress-table", Why: "The reference defines an Age column in a Table of IPAddress objects. kube-apiserver returns the cell but does not define the column.",
		appliesTo: func(d *Told) bool {
			return strings.Contains(d.Request.Request, ipAddressesPath) && d.What == "columnDefinitions"
		},
	},
	{
		Name: "dry-run-node-port-order", Case: "dry-run-node-port-order", Ends: true, Why: "In a dry-run update, kube-apiserver may assign a node port that a later port requests, and then reject only that later port.",
		appliesTo: func(d *Told) bool {
			return isDryRun(d) && !strings.HasPrefix(d.Request.Request, "POST ") && d.Real != "[]" && (d.What == "causes" && allCausesAreNodePorts(d.Real) || d.What == "code" && d.Real == "422" && strings.Count(d.Request.Body, `"nodePort"`) > 1)
		},
	},
	{
		Name: "dry-run-node-port", Ends: true, Why: "The reference rejects a dry run that requests an out-of-range node port. kube-apiserver checks the range only when it allocates.",
		appliesTo: func(d *Told) bool {
			named := strings.Contains(d.Request.Body, `"nodePort"`) && (d.What == "code" && d.Reference == "422" || d.What == "causes" && allCausesAreNodePorts(d.Reference))
			forHealth := strings.Contains(d.Request.Body, `"healthCheckNodePort"`) && d.What == "causes" && d.Reference == "[]"
			return isDryRun(d) && (named || forHealth)
		},
	},
	{
		Name: "ports-of-ingress-points", Ends: true, Why: "The reference validates status.loadBalancer.ingress[].ports. kube-apiserver does not.",
		appliesTo: func(d *Told) bool {
			return strings.Contains(d.Request.Body, `"ingress"`) && strings.Contains(d.Request.Body, `"ports"`) && strings.Contains(d.Request.Request, "/status") && (d.What == "causes" && strings.Contains(d.Reference, "].ports[") || d.What == "code" && d.Reference == "422")
		},
	},
	{
		Name: "index-of-node-port", Why: "If one of several node ports cannot be allocated, the reference reports its index. kube-apiserver reports a different index.",
		appliesTo: func(d *Told) bool {
			return d.What == "causes" && d.Real != "[]" && allCausesAreNodePorts(d.Real) && allCausesAreNodePorts(d.Reference)
		},
	},
	{
		Name: "families-of-headless", Ends: true, Why: "Only kube-apiserver allows the primary IP family of a headless Service to change.",
		appliesTo: func(d *Told) bool {
			return d.What == "causes" && d.Reference == `["spec.ipFamilies[0]"]` && d.Real == "[]" || d.What == "code" && d.Reference == "422" && d.Real == "200" && strings.Contains(d.Request.Body, "ipFamilies")
		},
	},
	{
		Name: "limit-of-old-list", Why: "The reference paginates a list with a limit and resourceVersion 0. kube-apiserver ignores the limit, which is allowed.",
		appliesTo: func(d *Told) bool {
			return strings.Contains(d.Request.Request, "limit=") && strings.Contains(d.Request.Request, "resourceVersion=0") && (d.What == "items" || d.What == "rows" || strings.HasPrefix(d.What, "metadata"))
		},
	},
	{
		Name: "cell-of-unready-endpoints", Why: "In a Table, the reference shows <none> for Endpoints with no ready addresses. kube-apiserver leaves the cell empty.",
		appliesTo: func(d *Told) bool {
			return strings.HasPrefix(d.Request.Accept, tableType) && strings.Contains(d.Request.Request, "/endpoints") && d.Real == `""`
		},
	},
	{
		Name: "conditions-of-services", Ends: true, Why: "The reference validates status.conditions of a Service. kube-apiserver does not.",
		appliesTo: func(d *Told) bool {
			return strings.Contains(d.Request.Body, `"conditions"`) && strings.Contains(d.Request.Request, "/status") && (d.What == "causes" || d.What == "code") && (d.Reference == "422" || strings.Contains(d.Reference, "status.conditions"))
		},
	},
	{
		Name: "policy-of-external-name", Case: "status-write-of-externalname", Why: "Only kube-apiserver includes internalTrafficPolicy in the response to a status update or deletion of an ExternalName Service.",
		appliesTo: func(d *Told) bool {
			return !strings.HasPrefix(d.Request.Request, "GET ") && d.What == "spec.internalTrafficPolicy" && d.Reference == "null"
		},
	},
	{
		Name: "allocation-first", Why: "The two servers allocate and validate in a different order, so each reports a different one of several errors.",
		appliesTo: func(d *Told) bool {
			return d.What == "causes" && strings.Contains(d.Reference+d.Real, "spec.clusterIPs") && (d.Reference == `["spec.clusterIPs"]` || d.Real == `["spec.clusterIPs"]`)
		},
	},
	{
		Name: "address-beside-none", Why: "Both reject an update that makes a Service headless and adds a second IP family. kube-apiserver has already added an address after None, and also reports that.",
		appliesTo: func(d *Told) bool {
			return d.What == "causes" && d.Reference == "[]" && strings.Contains(d.Real, `"spec.clusterIPs"`) && strings.Contains(d.Request.Body, `"None"`)
		},
	},
}

func isDryRun(d *Told) bool { return strings.Contains(d.Request.Request, "dryRun=All") }

// mayBeExternalNameNodePort reports whether d may be caused by the reference alone rejecting node ports on an ExternalName Service.
func mayBeExternalNameNodePort(d *Told) bool {
	if d.What == "code" {
		// A patch may omit the type, which then comes from the stored Service.
		return d.Real != "500" && strings.Contains(d.Request.Body, `"nodePort"`) && (strings.Contains(d.Request.Body, "ExternalName") || strings.HasPrefix(d.Request.Request, "PATCH ") && !strings.Contains(d.Request.Body, `"type"`))
	}
	return d.Real == "[]" && allCausesAreNodePorts(d.Reference) // the body need not mention ExternalName, because the stored Service may have that type
}

// allCausesAreNodePorts reports whether every field path in causes, a JSON list, is the nodePort field of a port.
func allCausesAreNodePorts(causes string) bool {
	return strings.Trim(nodePortCausePattern.ReplaceAllString(causes, ""), "[],") == ""
}

var nodePortCausePattern = regexp.MustCompile(`"spec\.ports\[\d+\]\.nodePort"`)

func toleranceOf(d *Told) *Tolerance {
	for i := range Tolerances {
		if Tolerances[i].appliesTo(d) {
			return &Tolerances[i]
		}
	}
	return nil
}
