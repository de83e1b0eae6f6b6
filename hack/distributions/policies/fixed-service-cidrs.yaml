# openshift/cluster-network-operator, bindata/cluster-network-operator/servicecidr-vap.yaml.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: fixed-service-cidrs}
spec:
  matchConstraints:
    resourceRules:
    - {apiGroups: [networking.k8s.io], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [servicecidrs]}
  validations:
  - expression: >-
      request.userInfo.username == "system:apiserver"
    message: only the API server may write ServiceCIDRs
    reason: Invalid
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: fixed-service-cidrs}
spec: {policyName: fixed-service-cidrs, validationActions: [Deny]}
