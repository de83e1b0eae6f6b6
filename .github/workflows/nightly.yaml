name: nightly

# Every step of CI, those that rotate from change to change and older versions included. A failure opens an issue, or adds to the one that is open.
on:
  schedule:
    - cron: "23 1 * * *"
  workflow_dispatch:

permissions:
  contents: read
  issues: write

jobs:
  nightly:
    runs-on: ubuntu-latest
    timeout-minutes: 350
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
          cache-dependency-path: "**/go.sum"
      - uses: actions/setup-node@v7
        with:
          node-version: "26"
      - run: hack/prepare-runner.sh lab kind
      - uses: actions/cache@v6
        with:
          path: ~/.cache/conformance
          key: nightly-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('go.mod', 'fixtures/kubernetes-releases.txt', 'internal/tier/lab/programs/*.go') }}
          restore-keys: nightly-${{ runner.os }}-${{ runner.arch }}-
      - run: .ci/run --nightly 2>&1 | tee nightly.log
        shell: bash
        env:
          NODE_IMAGE: kindest/node:v1.37.0
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: nightly
          path: |
            nightly.log
            conformance-report
          if-no-files-found: ignore
      - if: ${{ failure() }}
        run: |
          { echo "The nightly run failed: $RUN"; echo; echo '```'; tail -n 60 nightly.log; echo '```'; } >body.md
          open=$(gh issue list --state open --search 'in:title "nightly run fails"' --json number --jq '.[0].number // empty')
          if [ -n "$open" ]; then gh issue comment "$open" --body-file body.md; else gh issue create --title "nightly run fails" --body-file body.md; fi
        env:
          GH_TOKEN: ${{ github.token }}
          RUN: ${{ github.server_url }}/${{ github.repository }}/actions/runs/${{ github.run_id }}

  laws:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
          cache-dependency-path: "**/go.sum"
      - run: make selftest FLAGS=--shard=${{ matrix.shard }}/4

  checks-can-fail:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the number of commits is the seed
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
          cache-dependency-path: "**/go.sum"
      - run: make selftest FLAGS="--complete --quick --seed ${{ github.run_number }} --shard ${{ matrix.shard }}/4"
