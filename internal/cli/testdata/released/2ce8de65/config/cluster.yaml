tier: cluster
context: staging
agent-image: registry.example/conformance:1
suite: [allocation, proxy]
max-wait: 10s
seed: 7
disposable: true
