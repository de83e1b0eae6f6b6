# open-policy-agent/gatekeeper-library, library/general/requiredprobes.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: required-probes}
spec:
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}
  validations:
  - expression: >-
      request.namespace in ["kube-system", "local-path-storage"] || object.spec.containers.all(c, has(c.livenessProbe) && has(c.readinessProbe))
    message: each container needs a liveness and a readiness probe
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: required-probes}
spec: {policyName: required-probes, validationActions: [Deny]}
