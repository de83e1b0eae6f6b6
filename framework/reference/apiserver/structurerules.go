package apiserver

import (
	"reflect"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/structured-merge-diff/v6/schema"
)

// This file holds the server-side apply markers that the Go types do not expose. Tests fail if an entry is missing after an
// upgrade of the types, or if an entry is no longer needed.

// mergeRule is how apply merges the elements of a list or map.
type mergeRule struct {
	relationship schema.ElementRelationship
	keys         []string
}

var (
	asAtomic = mergeRule{relationship: schema.Atomic}      // owned as a whole
	asSet    = mergeRule{relationship: schema.Associative} // each value has its own owners
)

// byKeys returns the rule for a list whose elements are identified by the given fields and owned separately.
func byKeys(keys ...string) mergeRule {
	return mergeRule{relationship: schema.Associative, keys: keys}
}

// mergeRules holds the rules of fields, by JSON name. An unlisted list follows its patch strategy, and is atomic if it has
// none. The keys of an unlisted map are owned separately.
var mergeRules = map[reflect.Type]map[string]mergeRule{
	// Apply may use two keys for a list where a strategic merge patch uses one.
	reflect.TypeFor[corev1.Container]():                {"ports": byKeys("containerPort", "protocol")},
	reflect.TypeFor[corev1.EphemeralContainerCommon](): {"ports": byKeys("containerPort", "protocol")},
	reflect.TypeFor[corev1.ServiceSpec](): {
		"ports":    byKeys("port", "protocol"),
		"selector": asAtomic,
	},
	reflect.TypeFor[corev1.PodSpec](): {
		"nodeSelector":              asAtomic,
		"topologySpreadConstraints": byKeys("topologyKey", "whenUnsatisfiable"),
	},
	reflect.TypeFor[corev1.PodVolumeHealth](): {"healthConditions": byKeys("status", "reason")},
	// A strategic merge patch merges hostIPs, and apply does not. For the lists after it, the reverse holds.
	reflect.TypeFor[corev1.PodStatus](): {
		"hostIPs":      asAtomic,
		"volumeHealth": byKeys("name"),
	},
	reflect.TypeFor[corev1.ContainerRestartRuleOnExitCodes]():    {"values": asSet},
	reflect.TypeFor[corev1.NodeAllocatableResourceClaimStatus](): {"containers": asSet},
	reflect.TypeFor[corev1.NodePodPreemptionPolicy]():            {"disableResizePreemption": asSet},
	reflect.TypeFor[corev1.ResourceRequirements]():               {"claims": byKeys("name")},
	reflect.TypeFor[corev1.ResourceStatus]():                     {"resources": byKeys("resourceID")},
	reflect.TypeFor[corev1.VolumeMount]():                        {"bindMountOptions": asSet},
	reflect.TypeFor[discoveryv1.Endpoint]():                      {"addresses": asSet},
}

// atomicStructs are owned as a whole, because their fields only make sense together, as in references and selectors.
var atomicStructs = []reflect.Type{
	reflect.TypeFor[corev1.ConfigMapKeySelector](),
	reflect.TypeFor[corev1.EndpointAddress](),
	reflect.TypeFor[corev1.EndpointPort](),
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
