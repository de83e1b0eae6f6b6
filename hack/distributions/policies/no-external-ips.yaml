# GKE enables the admission plugin DenyServiceExternalIPs. OpenShift does the same for all but administrators:
# openshift/kubernetes, openshift-kube-apiserver/admission/network/externalipranger/externalip_admission.go.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: no-external-ips}
spec:
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [services]}
  validations:
  - expression: >-
      !has(object.spec.externalIPs)
    message: external IPs are disabled
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: no-external-ips}
spec: {policyName: no-external-ips, validationActions: [Deny]}
