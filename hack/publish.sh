#!/usr/bin/env bash
# Judges an implementation by what it claims and publishes the bundle in reports/: publish.sh IMPLEMENTATION/VERSION/MODE [ARGUMENTS of certify]. `make generate` then
# renews the index.
#   kube-proxy/VERSION/MODE, kube-proxy/VERSION/MODE-CONFIGURATION (hack/candidates/kube-proxy), kube-apiserver/VERSION/etcd, kube-apiserver/VERSION/kine-BACKEND, kind/VERSION/MODE, cilium/VERSION/ebpf, cilium/VERSION/ebpf-FORWARDING, cilium/VERSION/kind, calico/VERSION/ebpf, calico/VERSION/kind, coredns/VERSION/kubernetes, and any FOLDER of hack/candidates whose run.sh
#   certifies into $BUNDLE (TEMPLATE)
set -euo pipefail
cd "$(dirname "$0")/.."
entry=${1:?name IMPLEMENTATION/VERSION/MODE}
shift
IFS=/ read -r implementation version mode <<<"$entry"
make -s build
work=conformance-report/publish/$entry
rm -rf "$work"
mkdir -p "$work"
export BUNDLE=$work/bundle
# claim writes the implementation file of a component of Kubernetes: its project, version and suites. claimed are profiles, all if empty.
claimed=
claim() {
  printf 'organization: conformance project (not its vendor)\nproject: %s\nversion: %s\nurl: https://kubernetes.io\ncontact: [https://github.com/service-conformance/conformance/issues]\n' \
    "$implementation" "$version" >"$work/implementation.yaml"
  if [ $# -gt 0 ]; then
    printf 'suites: [%s]\n' "$1" >>"$work/implementation.yaml"
  fi
  if [ -n "$claimed" ]; then
    printf 'profiles: [%s]\n' "$claimed" >>"$work/implementation.yaml"
  fi
}
certify() {
  bin/conformance certify --implementation "$work/implementation.yaml" --out "$BUNDLE" "$@"
}
code=0
case $entry in
kube-proxy/*/*)
  # Without what the lab cannot judge: ServiceEnvironment, which needs a kubelet, and SCTP, which not every kernel has.
  claimed="core, kube-proxy, kube-proxy-${mode%%-*}, DualStack, EndpointControllers, ExternalIPs, ExternalName, HeadlessService, HealthCheckNodePort, LoadBalancer,
    LoadBalancerSourceRanges, NodePort, ServiceDNS, SessionAffinity, TrafficDistribution, UDP"
  claim proxy
  case $mode in *-*) set -- --proxy-configuration "hack/candidates/kube-proxy/${mode#*-}.yaml" "$@" ;; esac
  certify --tier lab --kubernetes-version "$version" --proxy-mode "${mode%%-*}" "$@" || code=$?
  ;;
kube-apiserver/*/etcd)
  claim "allocation, apischema"
  certify --tier lab --kubernetes-version "$version" "$@" || code=$?
  ;;
kind/*/distribution)
  hack/live-cluster/run.sh quiet || code=$?
  ;;
kind/*/*)
  # Without those of which tier kind cannot judge every MUST: EndpointControllers, which needs Pods that a test writes, and SCTP, which not every kernel has.
  claimed="core, kubernetes-api, kube-proxy, kube-proxy-$mode, DryRun, DualStack, ExternalIPs, ExternalName, FieldValidation, HeadlessService, HealthCheckNodePort, LoadBalancer, LoadBalancerSourceRanges,
    NodePort, OpenAPI, ServerSideApply, ServiceCIDR, ServiceDNS, ServiceEnvironment, SessionAffinity, TrafficDistribution, UDP, Warnings"
  claim
  certify --tier kind --proxy-mode "$mode" "$@" || code=$?
  ;;
kube-apiserver/*/kine-*)
  claim "allocation, apischema"
  IMPLEMENTATION=$work/implementation.yaml hack/candidates/kine/run.sh "${mode#kine-}" --kubernetes-version "$version" "$@" || code=$?
  ;;
cilium/*/kind | calico/*/kind)
  # The cluster has the name of the implementation. hack/candidates/*/README.md says how to set it up.
  cp "hack/candidates/$implementation/kind/implementation.yaml" "$work"
  certify --tier kind --reuse "$implementation" --disposable --proxy-daemonset "${implementation/calico/calico-node}" "$@" || code=$?
  ;;
cilium/*/ebpf*)
  forwarding=${mode#ebpf} # empty, or a dash and its name
  CILIUM_VERSION=$version hack/candidates/cilium/run.sh ${forwarding:+"${forwarding#-}"} "$@" || code=$?
  ;;
calico/*/ebpf)
  CALICO_VERSION=$version hack/candidates/calico/run.sh "$@" || code=$?
  ;;
coredns/*/*)
  if [ $# -gt 0 ]; then
    echo "publish: a coredns entry takes no further arguments" >&2
    exit 64
  fi
  hack/candidates/coredns/run.sh "$version" || code=$?
  ;;
*)
  if ! [ -x "hack/candidates/$implementation/run.sh" ]; then
    echo "publish: cannot publish $entry: hack/candidates/$implementation/run.sh does not exist" >&2
    exit 64
  fi
  "hack/candidates/$implementation/run.sh" "$@" || code=$?
  ;;
esac
if ! [ -f "$BUNDLE.tar.gz" ]; then
  exit "$code"
fi
bin/conformance report verify "$BUNDLE.tar.gz"
mkdir -p "reports/$entry"
cp "$BUNDLE.tar.gz" "reports/$entry/bundle.tar.gz"
echo "published: reports/$entry (exit code $code)"
