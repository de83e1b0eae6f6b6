package controlplane

// everything returns the flags of a kube-apiserver that serves the same APIs as in an ordinary cluster.
func everything() []string { return []string{"--authorization-mode=RBAC", disabledAdmission} }

// disabledAdmission turns off the plugin that requires a ServiceAccount for each pod, because the lab creates none.
const disabledAdmission = "--disable-admission-plugins=ServiceAccount"
