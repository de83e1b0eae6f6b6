#!/usr/bin/env bash
# Runs a test command, then lists the tests that this machine could not run (see internal/testutil/prerequisite).
set -uo pipefail
skipped=$(mktemp) || exit
trap 'rm -f "$skipped"' EXIT
export GOGC=${GOGC:-300} # the compiler and the many short processes make much garbage
CONFORMANCE_SKIPPED_TESTS=$skipped "$@"
status=$?
sort -u "$skipped" | awk -F '\t' '$1 != reason { reason = $1; print "\nSKIPPED: " reason } { print "  " $2 }'
exit "$status"
