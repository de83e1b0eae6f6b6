package controlplane

// fullAPIFlags returns the flags of a kube-apiserver that serves the same APIs as in an ordinary cluster.
func fullAPIFlags() []string {
	return []string{"--authorization-mode=RBAC", disableServiceAccountAdmissionFlag}
}

// disableServiceAccountAdmissionFlag turns off the admission plugin that requires a ServiceAccount for each pod, because the lab creates none.
const disableServiceAccountAdmissionFlag = "--disable-admission-plugins=ServiceAccount"
