#!/usr/bin/env bash
# run.sh [ARGUMENTS of `conformance run`] tests Cilium as the CNI plugin and service proxy of a new, dual-stack kind cluster.
# CONFORMANCE is the program (default: conformance in PATH). setup.sh lists the settings for Cilium.
# If BUNDLE is set, it runs `conformance certify` and writes the bundle there.
set -euo pipefail
here=$(dirname "$0")
if ! command -v helm >/dev/null; then
  echo "cilium: helm not found; install Helm and add it to PATH" >&2
  exit 64
fi
command=(run)
[ -z "${BUNDLE-}" ] || command=(certify --out "$BUNDLE")
exec "${CONFORMANCE:-conformance}" "${command[@]}" --tier kind --kind-cluster "$here/cluster.yaml" --kind-setup "$(printf %q "$here/setup.sh") {name}" \
  --proxy-daemonset cilium --implementation "$here/implementation.yaml" "$@"
