# gardener/gardener, pkg/resourcemanager/webhook/kubernetesservicehost/handler.go. There, the name resolves to the API server.
apiVersion: admissionregistration.k8s.io/v1 # mutating
kind: MutatingAdmissionPolicy
metadata: {name: api-server-host}
spec:
  reinvocationPolicy: Never
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}
  matchConditions:
  - name: applies
    expression: '!(request.namespace in ["kube-system", "local-path-storage"])'
  mutations:
  - patchType: ApplyConfiguration
    applyConfiguration:
      expression: >-
        Object{spec: Object.spec{containers: object.spec.containers.map(c, Object.spec.containers{
          name: c.name, env: [Object.spec.containers.env{name: "KUBERNETES_SERVICE_HOST", value: "api.cluster.invalid"}]
        })}}
---
apiVersion: admissionregistration.k8s.io/v1 # mutating
kind: MutatingAdmissionPolicyBinding
metadata: {name: api-server-host}
spec: {policyName: api-server-host}
