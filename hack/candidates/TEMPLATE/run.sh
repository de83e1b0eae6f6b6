#!/usr/bin/env bash
# Tests my-proxy in the lab. Arguments are passed to `conformance run`; under hack/publish.sh, it certifies instead.
set -euo pipefail
folder=$(basename "$(dirname "$(readlink -f "$0")")")
cd "$(dirname "$0")/../../.."

# 1. Build or locate a pinned version of your proxy. It runs in the network namespace of each lab node.
if ! command -v my-proxy >/dev/null; then
  echo "$folder: my-proxy is not in PATH; edit run.sh to build or locate it" >&2
  exit 64
fi
make -s build

# 2. Set the commands that start it and that succeed once it is ready. Placeholders: {kubeconfig}, {node}, {pod-cidr}, {cgroup}.
if [ -n "${BUNDLE-}" ]; then
  judge=(certify --out "$BUNDLE")
else
  judge=(run --report-dir "${REPORT_DIR:-conformance-report}/$folder")
fi
exec bin/conformance "${judge[@]}" --tier lab --implementation "hack/candidates/$folder/implementation.yaml" \
  --proxy-command 'my-proxy {kubeconfig}' --proxy-ready 'true' "$@"
