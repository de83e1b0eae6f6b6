#!/usr/bin/env bash
# Compares the network tests in Kubernetes' test/conformance/testdata/future-conformance.yaml, given as the argument, with the
# futureConformance fields of the catalogue. Needs yq (github.com/mikefarah/yq).
set -euo pipefail

announced=$(yq '.[] | select(.file | test("/network/")) | .release + " " + .testname' "$1" | sort -u)
marked=$(yq --no-doc '.requirements[] | .futureConformance | select(.test) | .release + " " + .test' "$(dirname "$0")"/../fixtures/spec/*.yaml | sort -u)
if ! diff <(echo "$marked") <(echo "$announced"); then
	echo "Kubernetes has announced (>), or no longer announces (<), these tests. Update futureConformance in fixtures/spec." >&2
	exit 1
fi
