name: pull request

# The same as .ci/run, as parallel jobs, and what needs more than one machine.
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
  test:
    name: verify, test, selftest
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
          cache-dependency-path: "**/go.sum"
      - run: make verify
      - run: hack/prepare-runner.sh lab
      - run: make conformance test-all
        env:
          CONFORMANCE_REQUIRE_ALL_TESTS: "1"
      - run: make compat
      - run: make budget
      - run: make selftest-quick
      - run: make escapes-sample COMMITS=${{ github.run_number }}
      - run: make variants RUNS=3 COMMITS=${{ github.run_number }}
      - run: make replay-sample
      - uses: actions/upload-artifact@v6
        if: ${{ !cancelled() }}
        with:
          name: report-reference
          path: conformance-report
          if-no-files-found: ignore

  lab-proxy:
    name: lab, kube-proxy in ${{ matrix.mode }} mode
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        mode: [iptables, nftables]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
          cache-dependency-path: "**/go.sum"
      - run: hack/prepare-runner.sh lab
      - uses: actions/cache@v5
        with:
          path: ~/.cache/conformance
          key: lab-proxy-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('go.mod', 'internal/tier/lab/programs/*.go') }}
          restore-keys: lab-proxy-${{ runner.os }}-${{ runner.arch }}-
      - run: make lab-proxy PROXY_MODES=${{ matrix.mode }}
      - run: make lab-surroundings PROXY_MODE=${{ matrix.mode }}
      - if: matrix.mode == 'iptables'
        run: make lab-stays
      - uses: actions/upload-artifact@v6
        if: ${{ !cancelled() }}
        with:
          name: report-lab-${{ matrix.mode }}
          path: conformance-report
          if-no-files-found: ignore

  lab:
    name: lab ${{ matrix.kubernetes }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        kubernetes: [v1.37.1, v1.36.3, v1.35.4, v1.34.4, v1.33.13, v1.31.0]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
          cache-dependency-path: "**/go.sum"
      # kube-apiserver and etcd take minutes to build; they depend on the version, on Go and on how the lab builds them.
      - uses: actions/cache@v5
        with:
          path: ~/.cache/conformance
          key: lab-${{ runner.os }}-${{ runner.arch }}-${{ matrix.kubernetes }}-${{ hashFiles('go.mod', 'internal/tier/lab/programs/*.go') }}
          restore-keys: lab-${{ runner.os }}-${{ runner.arch }}-${{ matrix.kubernetes }}-
      - run: make lab VERSIONS=${{ matrix.kubernetes }}
      - uses: actions/upload-artifact@v6
        if: ${{ !cancelled() }}
        with:
          name: report-lab-${{ matrix.kubernetes }}
          path: conformance-report
          if-no-files-found: ignore

  fuzz:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
          cache-dependency-path: "**/go.sum"
      - run: make fuzz
      - uses: actions/upload-artifact@v6
        if: ${{ failure() }}
        with:
          name: fuzz-failures
          path: "**/testdata/fuzz"
          if-no-files-found: ignore

  cross:
    name: build ${{ matrix.os }}/${{ matrix.arch }}
    runs-on: ubuntu-latest
    timeout-minutes: 15
    strategy:
      fail-fast: false
      matrix:
        os: [linux, darwin, windows]
        arch: [amd64, arm64]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
          cache-dependency-path: "**/go.sum"
      - run: go build -o /dev/null ./cmd/conformance
        env:
          GOOS: ${{ matrix.os }}
          GOARCH: ${{ matrix.arch }}
          CGO_ENABLED: "0"

  lint:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
          cache-dependency-path: "**/go.sum"
      - run: make lint
