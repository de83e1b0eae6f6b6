package controlplane

// everything are the flags of one that serves what a cluster's does.
func everything() []string { return []string{"--authorization-mode=RBAC", disabledAdmission} }

// disabledAdmission disables what asks for the accounts that pods would have to have: nobody creates them.
const disabledAdmission = "--disable-admission-plugins=ServiceAccount"
