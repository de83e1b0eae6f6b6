# rancher/webhook, pkg/resources/core/v1/namespace/psalabels.go. Like there, the message does not name the label.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: reserved-pod-security}
spec:
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [namespaces]}
  validations:
  - expression: >-
      !object.metadata.?labels.orValue({}).exists(key, key.startsWith("pod-security.kubernetes.io/")) ||
      authorizer.group("management.cattle.io").resource("projects").check("updatepsa").allowed()
    message: Unauthorized
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: reserved-pod-security}
spec: {policyName: reserved-pod-security, validationActions: [Deny]}
