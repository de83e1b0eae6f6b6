# A small range, as its own cluster sees it. Any of these files: conformance run --tier kind --kind-cluster fixtures/kind/range-24.yaml
serviceCIDR: 10.96.0.0/24
