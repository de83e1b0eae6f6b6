name: kind

# All suites on clusters of containers, with the node images that kind publishes. Every version of Kubernetes, Service range, mode of kube-proxy and IP
# family has its cell, and not every combination of them. A pull request gets the small one.
on:
  pull_request:
  schedule:
    - cron: "41 4 * * 6"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  cells:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      include: ${{ steps.choose.outputs.include }}
    steps:
      # Ranges are separated by spaces, one cluster each; two joined by a comma are dual stack. Without any, there is a cluster for each range that the specification names. The versions are those that the kind library of go.mod has images of.
      - id: choose
        env:
          SMALL: ${{ github.event_name == 'pull_request' }}
        run: |
          echo "include=$(jq -c 'map(select(.small or env.SMALL != "true"))' <<'EOF'
          [
            {"cell": "small",                "kubernetes": "v1.37.0",  "mode": "iptables", "ranges": "10.96.0.0/24", "small": true},
            {"cell": "matrix",               "kubernetes": "v1.37.0",  "mode": "iptables", "ranges": ""},
            {"cell": "nftables",             "kubernetes": "v1.37.0",  "mode": "nftables", "ranges": "10.96.0.0/22"},
            {"cell": "ipvs",                 "kubernetes": "v1.37.0",  "mode": "ipvs",     "ranges": "10.96.0.0/16"},
            {"cell": "dual-stack",           "kubernetes": "v1.37.0",  "mode": "nftables", "ranges": "10.96.0.0/16,fd00:10:96::/112"},
            {"cell": "ipv6-first",           "kubernetes": "v1.37.0",  "mode": "iptables", "ranges": "fd00:10:96::/112,10.96.0.0/16"},
            {"cell": "v1.36-dual-stack",     "kubernetes": "v1.36.4",  "mode": "iptables", "ranges": "10.96.0.0/16,fd00:10:96::/112"},
            {"cell": "v1.36-ipv6",           "kubernetes": "v1.36.4",  "mode": "nftables", "ranges": "fd00:10:96::/108"},
            {"cell": "v1.35-ipv6",           "kubernetes": "v1.35.8",  "mode": "iptables", "ranges": "fd00:10:96::/112"},
            {"cell": "v1.35-nftables",       "kubernetes": "v1.35.8",  "mode": "nftables", "ranges": "10.96.0.0/20"},
            {"cell": "v1.34-iptables",       "kubernetes": "v1.34.11", "mode": "iptables", "ranges": "10.96.0.0/12"},
            {"cell": "v1.34-ipvs",           "kubernetes": "v1.34.11", "mode": "ipvs",     "ranges": "10.96.0.0/16"}
          ]
          EOF
          )" >>"$GITHUB_OUTPUT"

  kind:
    name: ${{ matrix.cell }} (${{ matrix.kubernetes }}, ${{ matrix.mode }}, ${{ matrix.ranges }})
    needs: cells
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.cells.outputs.include) }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
          cache-dependency-path: "**/go.sum"
      - run: hack/prepare-runner.sh kind
      - if: ${{ matrix.mode == 'ipvs' }}
        run: sudo modprobe -a ip_vs ip_vs_rr ip_vs_wrr ip_vs_sh nf_conntrack
      - run: .ci/run kind
        env:
          NODE_IMAGE: kindest/node:${{ matrix.kubernetes }}
          KIND_FLAGS: --proxy-mode=${{ matrix.mode }}
          SERVICE_CIDRS: ${{ matrix.ranges }}
      # The logs that kind exports of a cluster that was not found conformant, or could not be judged, are in the folder of the report.
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: report-kind-${{ matrix.cell }}
          path: conformance-report
          if-no-files-found: ignore
