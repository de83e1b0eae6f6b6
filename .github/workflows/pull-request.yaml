name: pull request

# One job for each step of .ci/run: those of every change, those that rotate, and some that take too long for one machine.
on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  list:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v7
      - id: list
        shell: bash
        env:
          ALSO: kind-quick race cross lab-quick lab lab-proxy lab-proxy-nftables lab-stays selftest fuzz long-sweeps
        run: |
          names=$(.ci/run --list | awk '$2 == "every" || $2 == "rotates" { print $1 }' | jq -Rnc '[inputs] + (env.ALSO | split(" "))')
          echo "names=$names" >>"$GITHUB_OUTPUT"

  step:
    name: ${{ matrix.step }}
    needs: list
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.list.outputs.names) }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # samples rotate with the number of commits
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
          cache-dependency-path: "**/go.sum"
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - if: ${{ matrix.step != 'kind-quick' }}
        run: hack/prepare-runner.sh lab
      # The README's first command has to work with Ubuntu's default.
      - if: ${{ matrix.step == 'kind-quick' }}
        run: sudo sysctl fs.inotify.max_user_instances=128
      - if: ${{ startsWith(matrix.step, 'lab') || matrix.step == 'distributions-api' }}
        uses: actions/cache@v6
        with:
          path: ~/.cache/conformance
          key: lab-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('go.mod', 'fixtures/kubernetes-releases.txt', 'internal/tier/lab/programs/*.go') }}
          restore-keys: lab-${{ runner.os }}-${{ runner.arch }}-
      - run: .ci/run "$STEP"
        env:
          STEP: ${{ matrix.step }}
          NODE_IMAGE: kindest/node:v1.37.0
          FUZZ_RUNS: "200000"
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: report-${{ matrix.step }}
          path: |
            conformance-report
            ${{ matrix.step == 'fuzz' && '**/testdata/fuzz' || '' }}
          if-no-files-found: ignore

  action:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - uses: ./
        with:
          tier: reference

  # The job of docs/reference/ci.md, with the runner's own Go and Docker, and kind's default node image.
  action-kind:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-latest, ubuntu-24.04, ubuntu-26.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: ./
        with:
          tier: kind
          smoke: ${{ github.event_name == 'pull_request' }}
          quick: ${{ github.event_name != 'pull_request' }}
          artifact: report-action-kind-${{ matrix.runner }}
