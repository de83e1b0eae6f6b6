package apiservers

import "strings"

// ServicesOnly returns kube-apiserver flags that turn off the APIs unrelated to Services, which take half of the startup time. The
// handling of Services does not change. The flags also allow every request, because the checks are the only clients.
func ServicesOnly(minor int) []string {
	off := []string{
		"apps/v1", "autoscaling/v1", "autoscaling/v2", "batch/v1", "events.k8s.io/v1", "policy/v1", "rbac.authorization.k8s.io/v1",
		"authentication.k8s.io/v1", "authorization.k8s.io/v1", "certificates.k8s.io/v1", "node.k8s.io/v1", "scheduling.k8s.io/v1", "storage.k8s.io/v1",
	}
	if minor >= 34 { // kube-apiserver rejects a group version that it does not know
		off = append(off, "resource.k8s.io/v1")
	}
	return []string{
		"--runtime-config=" + strings.Join(off, "=false,") + "=false",
		"--authorization-mode=AlwaysAllow",
		// These admission plugins would wait for the disabled APIs, and they only apply to pods and volumes.
		"--disable-admission-plugins=ServiceAccount,Priority,RuntimeClass,DefaultStorageClass,PersistentVolumeClaimResize",
	}
}
