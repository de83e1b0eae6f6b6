# Everything here needs Go 1.27 and make, and downloads only Go modules and the lab's release binaries. `make help` lists the targets.
BIN        := bin/conformance
REPORT_DIR ?= conformance-report
# FLAGS go to the program that a target runs, such as: make lab FLAGS=--quick
FLAGS      :=

# Without cgo the program is static, as pods need it. With the same setting for tests, each package is compiled once.
export CGO_ENABLED := 0

.PHONY: $(shell sed -n 's/^\#\# \([a-z-]*\):.*/\1/p' Makefile)

##@ Start here

## conformance: build, then test the reference implementation
conformance: build
	$(BIN) run --report-dir $(REPORT_DIR)

## build: build bin/conformance
# It carries the agent alone for this machine's processors.
# -w leaves out the debugger's tables. Stack traces and profiles do not need them.
build:
	@hack/agent.sh $$(go env GOARCH) -- go build -ldflags=-w -o $(BIN) ./cmd/conformance

## test: run the unit tests, then all suites against the reference implementation
test: build
	hack/test.sh -short $(FLAGS)
	$(BIN) run --report-dir $(REPORT_DIR)/reference

## generate: write ID constants, check names, the generated pages of docs/ and the pages of reports/
# New check names change the digest of the catalogue, so hack/verify runs twice.
generate:
	go generate ./framework/spec
	go run ./hack/verify -write
	go run ./hack/verify -write
	$(MAKE) build
	$(BIN) report index reports

## verify: check that the catalogue, checks, faults and generated files are consistent
verify:
	go -C docs/examples/allocator vet ./...
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { echo "gofmt would change:"; gofmt -l $$(git ls-files '*.go'); exit 1; }
	go test ./framework/spec
	go run ./hack/verify

## lint: run the prose linter, golangci-lint and actionlint
# GOLANGCI_LINT and VALE name installed programs. Without them, those of the tools module are built.
# Each checkout has its own cache. A shared one returns findings with another checkout's paths, where nolint comments are not found.
GOLANGCI_LINT ?= go tool -modfile=tools/go.mod golangci-lint
golangci_run   = GOGC=$${GOGC:-300} GOLANGCI_LINT_CACHE="$(CURDIR)/bin/_lint-cache" $(GOLANGCI_LINT) run
# Line length and complexity are limited in the code that has changed since this commit.
LIMITS_SINCE := 19ac56c3
lint: build
	hack/prose.sh
	$(golangci_run) ./...
	if git cat-file -e $(LIMITS_SINCE) 2>/dev/null; then $(golangci_run) --enable-only lll,gocognit --new-from-rev $(LIMITS_SINCE) ./...; \
	else echo "skipping lll and gocognit: this clone lacks commit $(LIMITS_SINCE); run git fetch --unshallow"; fi
	go run ./hack/assertlint ./suites/... ./internal/engine/...
	go tool -modfile=tools/go.mod actionlint

## clean: remove the default build and report directories
clean:
	rm -rf bin conformance-report dist
	test -e site/.git || rm -rf site

## help: list the targets; .ci/run --list has more tests
help:
	@awk -F ': ' '/^##@ / { printf "%s%s\n", groups++ ? "\n" : "", substr($$0, 5) } /^## / { printf "  %-18s %s\n", substr($$1, 4), substr($$0, length($$1) + 3) }' Makefile

##@ More tests

## test-all: run the unit tests with all their samples, and those that sweep over whole suites or many faults
test-all:
	hack/test.sh $(FLAGS)

## race: run the unit tests and all suites on the reference with the race detector (needs a C compiler)
# A run survives a worker that fails, so races are collected in files.
race:
	CGO_ENABLED=1 hack/test.sh -race -short $(FLAGS)
	CGO_ENABLED=1 go build -race -o bin/_race/ ./cmd/conformance
	rm -f bin/_race/found.*
	GORACE="log_path='$(CURDIR)/bin/_race/found'" bin/_race/conformance run --report-dir $(REPORT_DIR)/race; status=$$?; ! cat bin/_race/found.* 2>/dev/null && exit $$status

## budget: compare the requests and pods of the checks with their budget, or record them with UPDATE=1
budget:
	go run ./hack/budget $(if $(UPDATE),-write) hack/budget/budget.json

## fuzz: run every fuzz target with FUZZ_RUNS inputs
FUZZ_RUNS ?= 200000
fuzz:
	hack/fuzz.sh $(FUZZ_RUNS)

##@ Real components

## lab: test kube-apiserver and kube-proxy in the lab (needs iptables)
# The first run downloads or builds the servers (docs/reference/lab.md).
lab: build
	$(BIN) run --tier lab --fail-on-unexpected-pass --report-dir $(REPORT_DIR)/lab $(FLAGS)

## kind: test the default matrix of kind clusters, on nodes of NODE_IMAGE or of kind's own image (needs Docker)
NODE_IMAGE ?=
kind: build
	$(BIN) run --tier kind --node-image=$(NODE_IMAGE) --fail-on-unexpected-pass --report-dir $(REPORT_DIR)/kind $(FLAGS)

## distributions: run --quick on a kind cluster like each of DISTRIBUTIONS (needs Docker, kind, kubectl and jq)
DISTRIBUTIONS ?= eks gke aks openshift k3s platforms
distributions: build
	go build -o bin/distribution-controller ./hack/distributions/controller
	for d in $(DISTRIBUTIONS); do NODE_IMAGE=$(NODE_IMAGE) hack/distributions/kind.sh $$d || exit $$?; done

## differential: check that kube-apiserver still responds as fixtures/differential records
differential:
	go run ./hack/differential $(FLAGS)

## soak: run the lab RUNS times, cycling through STRESSES, and compare the verdicts
# The disk stress needs root. For a verdict that changes, it prints the evidence of both runs. It also lists leaked resources.
RUNS     ?= 50
STRESSES ?= none,processors,memory,worker,disk
soak: build
	go run ./hack/measure soak -n $(RUNS) -stress $(STRESSES) $(BIN) run --tier lab $(FLAGS)

##@ Tests of the checks

## selftest: check that every fault is caught in every setup, and the other laws on a sample
selftest: build
	$(BIN) selftest --report-dir $(REPORT_DIR)/selftest $(FLAGS)

## catches: record the cheapest check that catches each fault, or each of FAULTS, in each setup
# It fails on a new escape, after recording it.
catches: build
	$(BIN) selftest $(addprefix --fault=,$(FAULTS)) --write-table internal/run/catches/catches.tsv --report-dir $(REPORT_DIR)/catches

## replay: prove the reproducer script of every API and allocation fault (needs kubectl)
replay: build
	go run ./hack/replay -conformance $(BIN) $(FLAGS)

## real-bugs: score --smoke and --quick in the lab against bugs in kube-apiserver and kube-proxy (needs iptables)
SERVERS ?= $$($(BIN) lab build | sed -n '$$s/^[^:]*: //p')
real-bugs: build
	go run ./hack/realbugs -conformance $(BIN) -servers "$(SERVERS)" $(FLAGS)

##@ Recorded data and publishing

## measure: time the runs in MEASURE (default: the build, reference and lab runs) and update docs/reference/evidence.md
measure: build
	go run ./hack/measure times $(FLAGS) $(MEASURE)

## plan: regenerate the scenarios and composed writes of the generated checks, after a change to their tables or outcomes
plan:
	go generate ./internal/model/scenario/coverage ./internal/model/writes/plan

## site: generate the website for reports/ in SITE
SITE ?= site
site: build
	$(BIN) report site reports --out $(SITE)

## release: build the release archives and checksums in DIST
DIST ?= dist
release:
	hack/release.sh $(DIST)
