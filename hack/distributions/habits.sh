# What each distribution does by default. policies/ and controller/ cite their sources. Sourced by kind.sh and api.sh.
# shellcheck shell=bash disable=SC2034

# habits_of NAME sets the admission policies, the flags of the controller, the settings of the nodes and the Service CIDR.
# It also sets the flags that a run needs there, and a command that succeeds once the policies apply.
habits_of() {
  flags=() policies_apply=true
  case $1 in
  eks)
    policies=(default-class) controller=(-provider aws) settings=(two_zones no_cluster_cidr) max_pods=17 cidr=10.100.0.0/16
    flags=(--expectations hack/distributions/eks-expectations.yaml)
    ;;
  gke) policies=(neg-annotation no-external-ips no-host-network managed-kube-system) controller=(-provider gke -quota) settings=(two_zones) cidr=10.96.0.0/20 ;;
  # 30 pods: MicrosoftDocs/azure-aks-docs, articles/aks/concepts-network-ip-address-planning.md.
  aks) policies=() controller=(-provider azure) settings=(two_zones) max_pods=30 cidr=10.0.0.0/16 ;;
  openshift) policies=(fixed-service-cidrs no-external-ips restricted-endpoints) controller=(-health-listeners) settings=(reserved_ports operated_dns) cidr=172.30.0.0/16 ;;
  k3s) policies=() controller=(-provider k3s -empty-status) settings=() cidr=10.43.0.0/16 ;;
  platforms) # Gardener, Rancher and Gatekeeper
    policies=(api-server-host reserved-pod-security required-probes) controller=() settings=(two_zones) cidr=10.96.0.0/16
    policies_apply=platform_policies_apply
    ;;
  all)
    policies=(default-class neg-annotation no-external-ips no-host-network managed-kube-system fixed-service-cidrs restricted-endpoints)
    policies+=(api-server-host reserved-pod-security required-probes)
    controller=(-provider aws -quota -empty-status -health-listeners) settings=(two_zones) max_pods=17 cidr=10.100.0.0/16
    ;;
  *)
    echo "unknown distribution \"$1\"; name eks, gke, aks, openshift, k3s, platforms or all" >&2
    exit 64
    ;;
  esac
}

# imitate applies the policies to the cluster of $KUBECONFIG, starts the controller, and writes $work/kubeconfig, which has only the shipped roles.
imitate() {
  local policy
  kubectl apply -f fixtures/rbac.yaml -f fixtures/rbac-disposable.yaml -f fixtures/rbac-openshift.yaml >/dev/null
  for policy in "${policies[@]}"; do
    sed "s/v1 # mutating/${mutating_version:-v1}/" "hack/distributions/policies/$policy.yaml" | kubectl apply -f - >/dev/null
  done
  bin/distribution-controller "${controller[@]}" -teardown "${TEARDOWN:-2m}" -ledger "$work/ledger" 2>"$work/controller.log" &
  cp "$KUBECONFIG" "$work/kubeconfig"
  kubectl --kubeconfig "$work/kubeconfig" config set-credentials conformance --token "$(kubectl -n conformance create token conformance --duration 6h)" >/dev/null
  kubectl --kubeconfig "$work/kubeconfig" config set-context --current --user conformance >/dev/null
  for _ in {1..60}; do
    if "$policies_apply"; then return; fi
    sleep 1
  done
  echo "the admission policies do not apply" >&2
  return 1
}

dry_run() { kubectl --kubeconfig "$work/kubeconfig" -n conformance create --dry-run=server -o yaml -f - <<<"$1" 2>&1 || true; }

platform_policies_apply() {
  local namespace='apiVersion: v1
kind: Namespace
metadata: {name: trial, labels: {pod-security.kubernetes.io/enforce: privileged}}'
  local pod='apiVersion: v1
kind: Pod
metadata: {name: trial}
spec:
  containers:
  - name: trial
    image: none'
  local probes='
    livenessProbe: {tcpSocket: {port: 80}}
    readinessProbe: {tcpSocket: {port: 80}}'
  [[ $(dry_run "$namespace") == *reserved-pod-security* && $(dry_run "$pod") == *required-probes* ]] &&
    [[ $(dry_run "$pod$probes") == *"name: KUBERNETES_SERVICE_HOST"* ]]
}

# audit fails if the controller has a load balancer or a listener that no Service stands for.
audit() {
  echo "load balancers ordered: $(grep -c ordered "$work/controller.log")"
  [ -z "$(ls "$work/ledger")" ] || { echo "orphaned:" "$(ls "$work/ledger")" >&2 && return 1; }
}
