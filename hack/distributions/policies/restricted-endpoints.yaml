# openshift/kubernetes, openshift-kube-apiserver/admission/network/restrictedendpoints/endpoint_admission.go.
# There, the permission is needed only for addresses of pods and Services.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: restricted-endpoints}
spec:
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [endpoints]}
    - {apiGroups: [discovery.k8s.io], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [endpointslices]}
  validations:
  - expression: >-
      request.userInfo.username != "system:serviceaccount:conformance:conformance" ||
      authorizer.group(request.resource.group).resource(request.resource.resource).subresource("restricted").namespace(request.namespace).check("create").allowed()
    message: this endpoint address is not allowed
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: restricted-endpoints}
spec: {policyName: restricted-endpoints, validationActions: [Deny]}
