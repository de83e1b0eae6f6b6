name: newest release

# Tests the newest release or pre-release of Kubernetes in the lab, and lists what changed in the Service API since the
# newest supported release. A failure or a change opens an issue, or adds to the open one. RELEASING.md has the next steps.
on:
  schedule:
    - cron: "37 2 * * 4"
  workflow_dispatch:
    inputs:
      version:
        description: the Kubernetes version to test instead of the newest

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  api:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    outputs:
      version: ${{ steps.version.outputs.version }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
          cache-dependency-path: "**/go.sum"
      - id: version
        env:
          VERSION: ${{ inputs.version }}
        run: |
          version=${VERSION:-$(hack/kubernetes-releases.sh published)}
          echo "version=$version" >>"$GITHUB_OUTPUT"
      - run: go run ./hack/apichanges "$VERSION" | tee -a "$GITHUB_STEP_SUMMARY"
        env:
          VERSION: ${{ steps.version.outputs.version }}

  lab:
    name: ${{ matrix.name }} (${{ needs.api.outputs.version }})
    needs: api
    if: ${{ !cancelled() && needs.api.outputs.version != '' }}
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        include:
          - {name: quick, args: --quick --fail-on-unexpected-pass}
          - {name: explore, args: --explore 30m}
    steps:
      - uses: actions/checkout@v7
      - uses: ./
        with:
          tier: lab
          kubernetes-version: ${{ needs.api.outputs.version }}
          args: ${{ matrix.args }}
          artifact: report-${{ matrix.name }}

  issue:
    needs: [api, lab]
    if: ${{ failure() && github.event_name == 'schedule' }}
    runs-on: ubuntu-latest
    timeout-minutes: 5
    permissions:
      issues: write
    steps:
      - run: |
          title="the newest Kubernetes release needs attention"
          body="Kubernetes $VERSION: comparing the Service API ended in $API, and the lab runs in $LAB. The summary has the API changes and the reports: $RUN"
          open=$(gh issue list --state open --search "in:title \"$title\"" --json number --jq '.[0].number // empty')
          if [ -n "$open" ]; then gh issue comment "$open" --body "$body"; else gh issue create --title "$title" --body "$body"; fi
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          VERSION: ${{ needs.api.outputs.version }}
          API: ${{ needs.api.result }}
          LAB: ${{ needs.lab.result }}
          RUN: ${{ github.server_url }}/${{ github.repository }}/actions/runs/${{ github.run_id }}
