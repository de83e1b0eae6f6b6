package apiserver

import (
	"reflect"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/structured-merge-diff/v7/schema"
)

// This file lists the server-side apply markers (such as +listType) that reflection cannot read from the Go types. Tests fail if an
// entry is missing after an upgrade of k8s.io/api, or if an entry is no longer needed.

// mergeRule describes how server-side apply merges the elements of a list or map.
type mergeRule struct {
	relationship schema.ElementRelationship
	keys         []string
}

var (
	atomicMergeRule  = mergeRule{relationship: schema.Atomic}      // one field manager owns the whole list or map
	setListMergeRule = mergeRule{relationship: schema.Associative} // each list element is owned separately
)

// keyedMergeRule returns the rule for a list whose elements are identified by the given fields and owned separately.
func keyedMergeRule(keys ...string) mergeRule {
	return mergeRule{relationship: schema.Associative, keys: keys}
}

// mergeRules maps a struct type and a JSON field name to the field's merge rule. A list without an entry follows its patchStrategy
// tag, and is atomic if it has none. In a map without an entry, each key is owned separately.
var mergeRules = map[reflect.Type]map[string]mergeRule{
	// Server-side apply may identify list elements by two fields, whereas the patchMergeKey tag names only one.
	reflect.TypeFor[corev1.Container]():                {"ports": keyedMergeRule("containerPort", "protocol")},
	reflect.TypeFor[corev1.EphemeralContainerCommon](): {"ports": keyedMergeRule("containerPort", "protocol")},
	reflect.TypeFor[corev1.ServiceSpec](): {
		"ports":    keyedMergeRule("port", "protocol"),
		"selector": atomicMergeRule,
	},
	reflect.TypeFor[corev1.PodSpec](): {
		"nodeSelector":              atomicMergeRule,
		"topologySpreadConstraints": keyedMergeRule("topologyKey", "whenUnsatisfiable"),
	},
	// Apply and strategic merge patch treat the following lists differently. Apply replaces hostIPs and merges the rest; a patch does the opposite.
	reflect.TypeFor[corev1.PodStatus](): {
		"hostIPs":                       atomicMergeRule,
		"extraNodeAllocatableResources": keyedMergeRule("containerName"),
	},
	reflect.TypeFor[corev1.VolumeHealthStatus]():              {"healthConditions": keyedMergeRule("status", "reason")},
	reflect.TypeFor[corev1.ContainerRestartRuleOnExitCodes](): {"values": setListMergeRule},
	reflect.TypeFor[corev1.NodePodPreemptionPolicy]():         {"disableResizePreemption": setListMergeRule},
	reflect.TypeFor[corev1.ResourceRequirements]():            {"claims": keyedMergeRule("name")},
	reflect.TypeFor[corev1.ResourceStatus]():                  {"resources": keyedMergeRule("resourceID")},
	reflect.TypeFor[corev1.VolumeMount]():                     {"bindMountOptions": setListMergeRule},
	reflect.TypeFor[discoveryv1.Endpoint]():                   {"addresses": setListMergeRule},
}

// atomicStructs are the structs that one field manager owns as a whole, such as references and selectors.
var atomicStructs = []reflect.Type{
	reflect.TypeFor[corev1.ConfigMapKeySelector](),
	reflect.TypeFor[corev1.EndpointAddress](),
	reflect.TypeFor[corev1.EndpointPort](),
	reflect.TypeFor[corev1.EventSeries](),
	reflect.TypeFor[corev1.EvictionResponder](),
	reflect.TypeFor[corev1.FileKeySelector](),
	reflect.TypeFor[corev1.LocalObjectReference](),
	reflect.TypeFor[corev1.NodeSelector](),
	reflect.TypeFor[corev1.NodeSelectorTerm](),
	reflect.TypeFor[corev1.ObjectFieldSelector](),
	reflect.TypeFor[corev1.ObjectReference](),
	reflect.TypeFor[corev1.ScopeSelector](),
	reflect.TypeFor[corev1.ResourceFieldSelector](),
	reflect.TypeFor[corev1.SecretKeySelector](),
	reflect.TypeFor[corev1.TypedLocalObjectReference](),
	reflect.TypeFor[discoveryv1.EndpointPort](),
	reflect.TypeFor[metav1.LabelSelector](),
	reflect.TypeFor[metav1.OwnerReference](),
}

// fieldDefaults holds the defaults of optional fields, by JSON name and as JSON values. Apply also uses them for list keys:
// a port without a protocol matches the TCP port.
var fieldDefaults = map[reflect.Type]map[string]any{
	reflect.TypeFor[corev1.AzureDiskVolumeSource](): {
		"cachingMode": string(corev1.AzureDataDiskCachingReadWrite),
		"fsType":      "ext4",
		"kind":        string(corev1.AzureSharedBlobDisk),
		"readOnly":    false,
	},
	reflect.TypeFor[corev1.ContainerPort]():        {"protocol": string(corev1.ProtocolTCP)},
	reflect.TypeFor[corev1.FileKeySelector]():      {"optional": false},
	reflect.TypeFor[corev1.GRPCAction]():           {"service": ""},
	reflect.TypeFor[corev1.ISCSIVolumeSource]():    {"iscsiInterface": "default"},
	reflect.TypeFor[corev1.LocalObjectReference](): {"name": ""},
	reflect.TypeFor[corev1.RBDVolumeSource](): {
		"keyring": "/etc/ceph/keyring",
		"pool":    "rbd",
		"user":    "admin",
	},
	reflect.TypeFor[corev1.ScaleIOVolumeSource](): {
		"fsType":      "xfs",
		"storageMode": "ThinProvisioned",
	},
	reflect.TypeFor[corev1.ServicePort](): {"protocol": string(corev1.ProtocolTCP)},
}
