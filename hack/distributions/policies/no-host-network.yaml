# GKE Autopilot's rule autogke-disallow-hostnamespaces (pipe-cd/pipecd#4411). AKS Automatic enforces the same:
# MicrosoftDocs/azure-aks-docs, articles/aks/deployment-safeguards.md.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: no-host-network}
spec:
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}
  validations:
  - expression: >-
      request.namespace == "kube-system" || !object.spec.?hostNetwork.orValue(false)
    message: hostNetwork is not allowed
    reason: Invalid
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: no-host-network}
spec: {policyName: no-host-network, validationActions: [Deny]}
