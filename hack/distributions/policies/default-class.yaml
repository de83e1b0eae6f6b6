# kubernetes-sigs/aws-load-balancer-controller, MutateCreate in webhooks/core/service_mutator.go.
apiVersion: admissionregistration.k8s.io/v1 # mutating
kind: MutatingAdmissionPolicy
metadata: {name: default-class}
spec:
  reinvocationPolicy: Never
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [services]}
  matchConditions:
  - name: applies
    expression: object.spec.type == "LoadBalancer" && object.spec.?loadBalancerClass.orValue("") == ""
  mutations:
  - patchType: JSONPatch
    jsonPatch:
      expression: >-
        [JSONPatch{op: "add", path: "/spec/loadBalancerClass", value: "service.k8s.aws/nlb"}]
---
apiVersion: admissionregistration.k8s.io/v1 # mutating
kind: MutatingAdmissionPolicyBinding
metadata: {name: default-class}
spec: {policyName: default-class}
