# GKE Autopilot's rule managed-namespaces-limitation, as its users report it. There, an authorizer refuses the request.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: managed-kube-system}
spec:
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE, DELETE], resources: [configmaps, services, pods]}
  validations:
  - expression: >-
      request.namespace != "kube-system" || request.userInfo.username != "system:serviceaccount:conformance:conformance"
    message: kube-system is managed
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: managed-kube-system}
spec: {policyName: managed-kube-system, validationActions: [Deny]}
