#!/usr/bin/env bash
# What the GitHub action (action.yml) runs: `conformance run`, or `conformance report merge` on the downloaded shards. It shows the report as the
# summary of the step, and exits as that command does. `action.sh locate` only says which artifacts to download, and where to.
# `action.sh restore-toolchain` undoes the GOTOOLCHAIN=local that setup-go leaves in the job.
set -uo pipefail
program=${CONFORMANCE:-$(dirname "$0")/../bin/conformance}
: "${SMOKE:=false}" "${QUICK:=false}" "${MERGE:=false}" "${SHARD:=}"

output() { echo "$1=$2" >>"${GITHUB_OUTPUT:-/dev/null}"; }
summary() { cat "$@" >>"${GITHUB_STEP_SUMMARY:-/dev/null}"; }
usage() {
  echo "conformance: $1" >&2
  output exit-code 64
  exit 64
}

# superseded DIRECTORY succeeds if the same shard has a report from a later attempt.
superseded() {
  local shard=$1 attempt=1 other
  if [[ $1 =~ ^(.*)-attempt-([0-9]+)$ ]]; then shard=${BASH_REMATCH[1]} attempt=${BASH_REMATCH[2]}; fi
  for other in "$shard"-attempt-*; do
    if [ -d "$other" ] && [ "${other##*-}" -gt "$attempt" ]; then return 0; fi
  done
  return 1
}

if [ "${1:-}" = restore-toolchain ]; then
  echo "GOTOOLCHAIN=$CALLER_TOOLCHAIN" >>"$GITHUB_ENV" # a job's variable cannot be unset, but Go ignores an empty one
  exit
fi

if [ "${1:-}" = locate ]; then
  directory=$(mktemp -d "$RUNNER_TEMP/conformance-shards.XXXXXX") || exit 70 # a job may merge several runs
  output directory "$directory"
  literal=$(printf %s "$ARTIFACT" | tr -d '\r\n' | sed 's/[][(){}*?!#+@\\]/\\&/g')
  output pattern "$literal-shard-+([0-9])-of-+([0-9])?(-attempt-+([0-9]))"
  exit
fi

case $MERGE in
true)
  [ -z "$SHARD" ] || usage "set either shard or merge: merge in a job that needs the shards"
  [ -n "$ARTIFACT" ] || usage "merge needs the artifact input that the shards had"
  # download-artifact makes a directory for each artifact only if there are several, and succeeds if there is none.
  shards=()
  for directory in "${SHARDS_DIR:?}/$ARTIFACT"-shard-*; do
    if [ -d "$directory" ] && ! superseded "$directory"; then shards+=("$directory"); fi
  done
  [ "${#shards[@]}" -gt 0 ] || shards=("$SHARDS_DIR")
  arguments=(report merge "${shards[@]}" --out "$REPORT_DIR")
  ;;
false)
  arguments=(run --tier "$TIER" --report-dir "$REPORT_DIR")
  for suite in $SUITES; do arguments+=(--suite "$suite"); done
  for range in $SERVICE_CIDRS; do arguments+=(--service-cidr "$range"); done
  if [ -n "$KUBERNETES_VERSION" ]; then arguments+=(--kubernetes-version "$KUBERNETES_VERSION"); fi
  if [ "$SMOKE" != false ]; then arguments+=(--smoke="$SMOKE"); fi
  if [ "$QUICK" != false ]; then arguments+=(--quick="$QUICK"); fi
  if [ -n "$SHARD" ]; then
    [[ $SHARD =~ ^[0-9]+/[0-9]+$ ]] || usage "shard must be NUMBER/TOTAL, such as 2/4"
    arguments+=(--shard "$SHARD")
  fi
  if [ "$TIER" = lab ]; then export GOTOOLCHAIN=auto; fi # the lab may build Kubernetes, whatever Go the job has
  ;;
*) usage "merge must be true or false" ;;
esac
set -f # a glob is for conformance, not for the shell
# shellcheck disable=SC2206 # the input is split on purpose
arguments+=($ARGUMENTS)
"$program" "${arguments[@]}"
code=$?
output exit-code "$code"
if [ -n "$SHARD" ]; then
  suffix=-shard-${SHARD%/*}-of-${SHARD#*/}
  # Of artifacts with one name, download-artifact takes the highest ID, which need not be the latest.
  [ "${GITHUB_RUN_ATTEMPT:-1}" = 1 ] || suffix+=-attempt-$GITHUB_RUN_ATTEMPT
  [ "$code" -le 2 ] || suffix+=-error # its report may not show the error, so the merge must not find it
  output artifact-suffix "$suffix"
fi
if [ -f "$REPORT_DIR/report.md" ] && [ "$code" != 64 ]; then # wrong usage leaves the report of another run
  summary "$REPORT_DIR/report.md"
elif [ "$MERGE" = true ]; then
  echo "No verdict: the shards could not be merged. Every shard must finish and upload its report. The log of this step has the cause." | summary
fi
exit "$code"
