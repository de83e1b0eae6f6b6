tier: kind
quick: true
kind-config: kind.yaml
