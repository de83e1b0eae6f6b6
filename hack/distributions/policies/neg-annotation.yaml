# GKE's webhook neg-annotation.config.common-webhooks.networking.gke.io. Its source is not public, so the condition is a guess.
apiVersion: admissionregistration.k8s.io/v1 # mutating
kind: MutatingAdmissionPolicy
metadata: {name: neg-annotation}
spec:
  reinvocationPolicy: Never
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [services]}
  matchConditions:
  - name: applies
    expression: object.spec.type != "ExternalName"
  mutations:
  - patchType: JSONPatch
    jsonPatch:
      expression: >-
        (has(object.metadata.annotations) ? [] : [JSONPatch{op: "add", path: "/metadata/annotations", value: {}}]) +
        [JSONPatch{op: "add", path: "/metadata/annotations/cloud.google.com~1neg", value: '{"ingress":true}'}]
---
apiVersion: admissionregistration.k8s.io/v1 # mutating
kind: MutatingAdmissionPolicyBinding
metadata: {name: neg-annotation}
spec: {policyName: neg-annotation}
