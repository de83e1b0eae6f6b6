name: weekly

# What takes too long for every change: long fuzzing with a corpus that grows from week to week.
# It also watches the conformance tests that Kubernetes has announced.
on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:
    inputs:
      runs:
        description: how many inputs each fuzz target gets
        default: "3000000"

permissions:
  contents: read

jobs:
  future-conformance:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
      - run: curl -fsSL --retry 3 -o "$RUNNER_TEMP/future.yaml" https://raw.githubusercontent.com/kubernetes/kubernetes/master/test/conformance/testdata/future-conformance.yaml
      - run: hack/future-conformance.sh "$RUNNER_TEMP/future.yaml"

  fuzz:
    runs-on: ubuntu-latest
    timeout-minutes: 350
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
          cache-dependency-path: "**/go.sum"
      - name: corpus folder
        id: corpus
        run: echo "path=$(go env GOCACHE)/fuzz" >>"$GITHUB_OUTPUT"
      - uses: actions/cache@v6
        with:
          path: ${{ steps.corpus.outputs.path }}
          key: fuzz-${{ github.run_id }}
          restore-keys: fuzz-
      - run: .ci/run fuzz
        env:
          FUZZ_RUNS: ${{ inputs.runs || '3000000' }}
      - uses: actions/upload-artifact@v7
        if: ${{ failure() }}
        with:
          name: fuzz-failures
          path: "**/testdata/fuzz"
          if-no-files-found: ignore
