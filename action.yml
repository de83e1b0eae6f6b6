name: Kubernetes Service conformance
description: Tests that an implementation of Kubernetes Services behaves as documented, and uploads the reports.
author: The conformance authors
branding:
  icon: check-square
  color: blue

inputs:
  tier:
    description: "Where to run the tests: reference, lab, kind or cluster."
    default: lab
  suites:
    description: "Space-separated suites: allocation, apischema, proxy. Defaults to all."
    default: ""
  kubernetes-version:
    description: "Kubernetes version of the lab, for example v1.37.1 or v1.38.0-rc.0. Defaults to the newest final release that is supported."
    default: ""
  service-cidrs:
    description: Space-separated Service CIDRs. The kind tier creates one cluster for each.
    default: ""
  smoke:
    description: Set it to true to stop after the first pass, which touches all six behaviors in a few minutes.
    default: "false"
  quick:
    description: Set it to true to run only the checks of the six behaviors and the API schema, on one kind cluster.
    default: "false"
  shard:
    description: Run one part of the checks, such as 2/4. The name of its artifact then ends in -shard-2-of-4, and on a re-run in -shard-2-of-4-attempt-2.
    default: ""
  merge:
    description: Set it to true to download and merge the reports of all shards, in place of running tests. Only artifact, report-dir and args apply.
    default: "false"
  args:
    description: Additional arguments for `conformance run`, or with merge for `conformance report merge`, split on whitespace.
    default: ""
  report-dir:
    description: Directory for the reports.
    default: conformance-report
  artifact:
    description: Name of the artifact for the reports, the same for all shards and their merge. Set it to an empty string to skip the upload.
    default: conformance-report

outputs:
  exit-code:
    description: "0 if every tested MUST passed or is a known deviation, 1 if a MUST failed or, with an --expectations file, any requirement, 2 inconclusive, 64 usage error or a missing shard, 70 internal error."
    value: ${{ steps.run.outputs.exit-code }}

runs:
  using: composite
  steps:
    # setup-go changes PATH and GOTOOLCHAIN for the rest of the caller's job, so it runs only if the job has no Go at all.
    - name: look for Go
      id: go
      shell: bash
      run: command -v go || printf 'missing=true\ntoolchain=%s\n' "${GOTOOLCHAIN-}" >>"$GITHUB_OUTPUT"
    - uses: actions/setup-go@v7
      if: ${{ steps.go.outputs.missing == 'true' }}
      with:
        go-version: "1.27"
        check-latest: true
        cache: false
    - name: restore GOTOOLCHAIN
      if: ${{ steps.go.outputs.missing == 'true' }}
      shell: bash
      env:
        CALLER_TOOLCHAIN: ${{ steps.go.outputs.toolchain }}
      run: '"$GITHUB_ACTION_PATH/hack/action.sh" restore-toolchain'
    # GitHub hashes only files in the caller's workspace, and the action is outside it.
    - name: compute cache keys
      id: cache
      shell: bash
      env: # these decide which binaries the lab downloads or builds
        SUITES: ${{ inputs.suites }}
        ARGUMENTS: ${{ inputs.args }}
      run: |
        version=$(cd / && GOTOOLCHAIN=local go env GOVERSION)
        cd "$GITHUB_ACTION_PATH"
        {
          echo "go=$(echo "$version" | cat - go.mod go.sum | git hash-object --stdin)"
          echo "lab=$(echo "$SUITES $ARGUMENTS" | cat - go.sum fixtures/kubernetes-releases.txt internal/tier/lab/programs/*.go | git hash-object --stdin)"
        } >>"$GITHUB_OUTPUT"
    - name: cache Go modules and builds
      uses: actions/cache@v6
      with:
        path: ${{ runner.temp }}/conformance-go
        key: conformance-go-${{ runner.os }}-${{ runner.arch }}-${{ steps.cache.outputs.go }}
    # Go 1.21 and later download the toolchain that go.mod asks for. The caller's Go settings and caches are left alone.
    - name: build conformance
      shell: bash
      run: |
        export GOTOOLCHAIN=auto GOWORK=off GOFLAGS=-modcacherw GOMODCACHE="$RUNNER_TEMP/conformance-go/modules" GOCACHE="$RUNNER_TEMP/conformance-go/builds"
        unset GOROOT GOOS GOARCH
        make -C "$GITHUB_ACTION_PATH" build
    - name: prepare the runner
      if: ${{ runner.os == 'Linux' && inputs.merge != 'true' }}
      shell: bash
      env:
        TIER: ${{ inputs.tier }}
      run: '"$GITHUB_ACTION_PATH/hack/prepare-runner.sh" "$TIER"'
    - name: cache the lab binaries
      if: ${{ inputs.tier == 'lab' && inputs.merge != 'true' }}
      uses: actions/cache@v6
      with:
        path: ~/.cache/conformance
        key: conformance-lab-${{ runner.os }}-${{ runner.arch }}-${{ inputs.kubernetes-version }}-${{ steps.cache.outputs.lab }}
        restore-keys: conformance-lab-${{ runner.os }}-${{ runner.arch }}-${{ inputs.kubernetes-version }}-
    - name: locate the shards
      id: shards
      if: ${{ inputs.merge == 'true' }}
      shell: bash
      env:
        ARTIFACT: ${{ inputs.artifact }}
      run: '"$GITHUB_ACTION_PATH/hack/action.sh" locate'
    - name: download the shards
      if: ${{ inputs.merge == 'true' }}
      uses: actions/download-artifact@v8
      with:
        pattern: ${{ steps.shards.outputs.pattern }}
        path: ${{ steps.shards.outputs.directory }}
    - name: run the tests or merge the shards
      id: run
      shell: bash
      env:
        TIER: ${{ inputs.tier }}
        SUITES: ${{ inputs.suites }}
        KUBERNETES_VERSION: ${{ inputs.kubernetes-version }}
        SERVICE_CIDRS: ${{ inputs.service-cidrs }}
        SMOKE: ${{ inputs.smoke }}
        QUICK: ${{ inputs.quick }}
        SHARD: ${{ inputs.shard }}
        MERGE: ${{ inputs.merge }}
        ARTIFACT: ${{ inputs.artifact }}
        SHARDS_DIR: ${{ steps.shards.outputs.directory }}
        ARGUMENTS: ${{ inputs.args }}
        REPORT_DIR: ${{ inputs.report-dir }}
      run: '"$GITHUB_ACTION_PATH/hack/action.sh"'
    # Without overwrite, two runs that share a name fail here, and neither replaces a shard of the other.
    - name: upload the reports
      if: ${{ !cancelled() && inputs.artifact != '' && (inputs.shard == '' || steps.run.outputs.artifact-suffix != '') }}
      uses: actions/upload-artifact@v7
      with:
        name: ${{ inputs.artifact }}${{ steps.run.outputs.artifact-suffix }}
        path: ${{ inputs.report-dir }}
        if-no-files-found: ignore
