# GitHub's own runners that actionlint does not know.
self-hosted-runner:
  labels: [ubuntu-26.04-arm]
