#!/usr/bin/env bash
# Prints Kubernetes versions, for the Makefile, .ci/run and the workflows.
#   final      the final releases in fixtures/kubernetes-releases.txt, newest first
#   default    the first of those, which the lab runs by default
#   published  the newest release or pre-release that exists as a Go module
set -euo pipefail

final() { awk '$1 ~ /^v[0-9.]+$/ { rows[n++] = $1 } END { while (n--) print rows[n] }' "$(dirname "$0")/../fixtures/kubernetes-releases.txt"; }

case ${1-} in
final) final ;;
default) final | sed -n 1p ;;
# Kubernetes tags alpha.0 of the next minor version when it cuts a release branch. That tag would hide the release candidates.
published) (cd / && go list -m -versions k8s.io/kubernetes) | tr ' ' '\n' | grep '^v1\.' | grep -v -- '-alpha\.0$' | tail -n 1 ;;
*)
  echo "usage: $0 final|default|published" >&2
  exit 64
  ;;
esac
