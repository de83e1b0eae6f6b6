#!/usr/bin/env bash
# Tests a real API server that has the habits of all distributions, without nodes. Run it in the root of the repository.
#
#   hack/distributions/api.sh DIRECTORY [FLAG...]
#
# DIRECTORY has etcd, kube-apiserver and kube-controller-manager of 1.34 or later. The flags go to `conformance run`.
set -euo pipefail
. hack/apiserver.sh
. hack/distributions/habits.sh
habits_of all
mutating_version=v1beta1 TEARDOWN=3s
start_apiserver 6443 --authorization-mode RBAC --feature-gates MutatingAdmissionPolicy=true --runtime-config admissionregistration.k8s.io/v1beta1=true
start_controllers namespace,garbagecollector,resourcequota,endpointslice
imitate

# Policies take a moment to apply.
timeout 60 sh -c 'until kubectl create service loadbalancer trial --tcp 80 --dry-run=server -o yaml | grep -q service.k8s.aws; do sleep 1; done'
bin/conformance run --tier cluster --kubeconfig "$work/kubeconfig" --base-image none --report-dir "$work/report" "$@" | tee "$work/run.log"
if grep -E '^(FAILED|  inconclusive)' "$work/run.log" || grep ordered "$work/controller.log"; then
  echo "the run must pass at every level, and order no load balancer" >&2
  exit 1
fi

# What a killed run with --allow-disruptive leaves behind.
kubectl create namespace conformance-killed
kubectl label namespace conformance-killed service-conformance/run=killed
timeout 60 sh -c 'until kubectl -n conformance-killed create service loadbalancer billed --tcp 80; do sleep 1; done' # once its quota has a status
kubectl -n conformance-killed wait service/billed --for=jsonpath='{.status.loadBalancer.ingress}'
bin/conformance cleanup --kubeconfig "$work/kubeconfig"
audit
