# Everything here needs Go 1.26 and make, and downloads only Go modules and the lab's release binaries. `make help` lists the targets.
BIN        := bin/conformance
REPORT_DIR ?= conformance-report
VERSIONS   ?= $(shell hack/kubernetes-releases.sh default)
FUZZ_RUNS  ?= 200000

# Without cgo the program is static, as pods need it. With the same setting for tests, each package is compiled once.
export CGO_ENABLED := 0

.PHONY: api-changes distributions distributions-api distribution-controller kind-quick race soak test-all lab-smoke lab-quick catches escapes-sample variants three-servers disturbances durations picture replay replay-sample real-bugs plan environments compat compat-baseline ci nightly differential prose help conformance build test lab lab-proxy lab-stays lab-surroundings page candidates-kine kind lab-repeat selftest selftest-quick selftest-complete reports site readers verify generate fuzz bench measure lint cross release clean bench-allocators budget budget-update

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
TEST_FLAGS ?=
test: build
	hack/test.sh -short $(TEST_FLAGS)
	$(BIN) run --report-dir $(REPORT_DIR)/reference

## generate: write ID constants, check names, the generated pages of docs/ and the pages of reports/
generate:
	go generate ./framework/spec ./internal/tier/rulebook
	$(MAKE) build
	$(BIN) verify --write
	$(MAKE) build # new check names change the digest of the catalogue
	$(BIN) verify --write README.md docs/reference/specification.md docs/differential.md docs/contributing/public-bugs.md docs/contributing/e2e-parity.md
	$(BIN) report index reports

## verify: check that the catalogue, checks, faults and generated files are consistent
verify: build
	go vet -tags lab,kind ./... # the tests of real programs, too
	go -C docs/examples/allocator vet ./...
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { echo "gofmt would change:"; gofmt -l $$(git ls-files '*.go'); exit 1; }
	go test ./framework/spec
	$(BIN) verify README.md docs/reference/specification.md docs/differential.md docs/contributing/public-bugs.md docs/contributing/e2e-parity.md

## lint: run golangci-lint, actionlint and the prose linter
# GOLANGCI_LINT and VALE name installed programs. Without them, those of the tools module are built.
# Each checkout has its own cache. A shared one returns findings with another checkout's paths, where nolint comments are not found.
GOLANGCI_LINT ?= go tool -modfile=tools/go.mod golangci-lint
lint: prose
	GOGC=$${GOGC:-300} GOLANGCI_LINT_CACHE="$(CURDIR)/bin/_lint-cache" $(GOLANGCI_LINT) run ./...
	go run ./hack/assertlint ./suites/... ./internal/engine/...
	go tool -modfile=tools/go.mod actionlint

## clean: remove the default build and report directories
clean:
	rm -rf bin conformance-report dist
	test -e site/.git || rm -rf site

## help: list the targets
help:
	@awk -F ': ' '/^##@ / { printf "%s%s\n", groups++ ? "\n" : "", substr($$0, 5) } /^## / { printf "  %-18s %s\n", substr($$1, 4), substr($$0, length($$1) + 3) }' Makefile

##@ More tests

## ci: run the CI steps for a change (see .ci/run --list)
ci:
	.ci/run

## nightly: run all CI steps, including rotating steps and half of the older Kubernetes versions
# It takes hours.
nightly:
	.ci/run --nightly

## test-all: run the unit tests with all their samples, and those that sweep over whole suites or many faults
test-all:
	hack/test.sh $(TEST_FLAGS)

## race: run the unit tests and all suites on the reference with the race detector (needs a C compiler)
# A run survives a worker that fails, so races are collected in files.
race:
	CGO_ENABLED=1 hack/test.sh -race -short $(TEST_FLAGS)
	CGO_ENABLED=1 go build -race -o bin/_race/ ./cmd/conformance
	rm -f bin/_race/found.*
	GORACE="log_path='$(CURDIR)/bin/_race/found'" bin/_race/conformance run --report-dir $(REPORT_DIR)/race; status=$$?; ! cat bin/_race/found.* 2>/dev/null && exit $$status

## compat: check the Go API, commands, flags, stored data and stored jobs against the releases
RELEASED := $(CURDIR)/internal/cli/testdata/released
compat:
	cd tools && go test ./apicheck && go run ./apicheck .. "$(RELEASED)/api.zip"
	go test -vet=off -timeout 45m ./internal/cli -run '^TestReleased'

## budget: check the requests, servers, pods and allocated bytes of a reference run against bench/budget.json
budget:
	go run ./hack/budget bench/budget.json

## fuzz: run every fuzz target with FUZZ_RUNS inputs
fuzz:
	./hack/fuzz.sh $(FUZZ_RUNS)

## prose: lint the documentation, requirement statements and command help
prose: build
	hack/prose.sh

## page: test the HTML report and the website in a browser (needs Chromium and npm)
page: build
	hack/page.sh $(REPORT_DIR)/pages

## readers: check that third-party parsers and servers accept the reports (needs apt and Python's junitparser)
readers: build
	hack/readers.sh $(REPORT_DIR)/readers

## cross: compile for every supported platform
cross:
	for os in linux darwin windows; do for arch in amd64 arm64; do echo $$os/$$arch; GOOS=$$os GOARCH=$$arch go build -o /dev/null ./cmd/conformance || exit 1; done; done

##@ Real components

## lab: test kube-apiserver at each of VERSIONS
# The first run downloads or builds the servers (docs/reference/lab.md).
LAB_FLAGS ?=
lab: build
	for v in $(VERSIONS); do $(BIN) run --tier lab --suite allocation --suite apischema $(LAB_FLAGS) --kubernetes-version $$v --fail-on-unexpected-pass --report-dir $(REPORT_DIR)/lab-$$v || exit $$?; done

## lab-quick: test kube-apiserver and kube-proxy with the checks of --quick (needs iptables)
## lab-smoke: the same with those of --smoke
lab-smoke lab-quick: lab-%: build
	$(BIN) run --tier lab --$* $(LAB_FLAGS) --report-dir $(REPORT_DIR)/$@

## lab-proxy: test kube-proxy in each of PROXY_MODES
# It needs iptables and nftables on the machine.
PROXY_MODES ?= iptables nftables
lab-proxy: build
	for m in $(PROXY_MODES); do $(BIN) run --tier lab --suite proxy --proxy-mode $$m --fail-on-unexpected-pass --report-dir $(REPORT_DIR)/lab-$$m || exit $$?; done

## lab-stays: test background labs, as started by "lab up" (needs iptables)
# It tests the same lab repeatedly, kills runs, and stops proxies.
lab-stays: build
	CONFORMANCE_REQUIRE_ALL_TESTS=1 go test -timeout 60m -count=1 -tags lab ./internal/tier/lab ./internal/tier/lab/standing ./internal/cli -run 'Real|Stay|ServerRefuses'

## lab-surroundings: check that proxy verdicts are the same in each upstream network of SURROUNDINGS
# It runs the proxy suite in PROXY_MODE, and fails if a verdict differs.
SURROUNDINGS ?= silent,resetting,accepting
lab-surroundings: build
	go run ./hack/labrepeat -each surroundings=$(SURROUNDINGS) $(BIN) run --tier lab --suite proxy --proxy-mode $(PROXY_MODE)

## candidates-kine: test kube-apiserver on kine and SQLite (needs a C compiler)
# It runs allocation and apischema with KINE_FLAGS, and fails on any other deviation than on etcd.
KINE_FLAGS ?=
candidates-kine:
	REPORT_DIR=$(REPORT_DIR)/candidates hack/candidates/kine/run.sh $(KINE_FLAGS)

## kind: test kind clusters with SERVICE_CIDRS, or with the default matrix (needs Docker)
# It runs all suites on nodes of NODE_IMAGE, or of kind's own image.
SERVICE_CIDRS ?=
NODE_IMAGE    ?=
KIND_FLAGS    ?=
kind: build
	$(BIN) run --tier kind $(addprefix --service-cidr=,$(SERVICE_CIDRS)) --node-image=$(NODE_IMAGE) $(KIND_FLAGS) --fail-on-unexpected-pass --report-dir $(REPORT_DIR)/kind

## kind-quick: install the program and test one kind cluster, as the README does (needs Docker)
# Unlike "make build", "go install" embeds no agent, and uses cgo if it finds a C compiler.
kind-quick:
	env -u CGO_ENABLED GOBIN="$(CURDIR)/bin/_installed" go install ./cmd/conformance
	bin/_installed/conformance run --tier kind --quick $(addprefix --node-image=,$(NODE_IMAGE)) --report-dir $(REPORT_DIR)/kind-quick

## environments: recreate users' machines and clusters on kind, and test each (needs Docker and root)
environments:
	NODE_IMAGE=$(NODE_IMAGE) go test -timeout 120m -count=1 -tags kind ./internal/testutil/environments

## lab-repeat: repeat a lab run RUNS times, and compare the verdicts
# It runs SUITES in PROXY_MODE.
RUNS       ?= 50
SUITES     ?= allocation,apischema
PROXY_MODE ?= iptables
lab-repeat: build
	go run ./hack/labrepeat -n $(RUNS) $(BIN) run --tier lab --suite $(SUITES) --proxy-mode $(PROXY_MODE)

## soak: run all suites in the lab RUNS times, cycling through STRESSES, and compare the verdicts
# The disk stress needs root. For a verdict that changes, it prints the evidence of both runs. It also lists leaked resources.
STRESSES ?= none,processors,memory,worker,disk
soak: build
	go run ./hack/labrepeat -n $(RUNS) -stress $(STRESSES) $(BIN) run --tier lab --proxy-mode $(PROXY_MODE)

## three-servers: run the allocation suite on three real API servers behind a load balancer
three-servers: build
	go build -o bin/ ./hack/three-servers
	hack/three-servers/run.sh "$$($(BIN) lab build | sed -n '$$s/^[^:]*: //p')" --suite allocation --report-dir $(REPORT_DIR)/three-servers

## distributions: run --quick on a kind cluster like each of DISTRIBUTIONS (needs Docker, kind, kubectl and jq)
DISTRIBUTIONS ?= eks gke aks openshift k3s platforms
distributions: distribution-controller
	for d in $(DISTRIBUTIONS); do NODE_IMAGE=$(NODE_IMAGE) hack/distributions/kind.sh $$d || exit $$?; done

## distributions-api: test the field rules of an API server in SERVERS with the habits of all distributions (needs kubectl)
SERVERS ?= $$($(BIN) lab build | sed -n '$$s/^[^:]*: //p')
distributions-api: distribution-controller
	hack/distributions/api.sh "$(SERVERS)" --suite apischema --seed 1

distribution-controller: build
	go build -o bin/$@ ./hack/distributions/controller

## differential: compare the reference implementation with real components, for the duration FOR per suite
# It replays the known cases, then generates random inputs from SEED or a new seed. With TELL=yes, their findings are printed but do not fail.
FOR  ?= 1m
SEED ?=
TELL ?=
differential: build
	TELL=$(TELL) hack/differential.sh $(FOR) $(SEED)

## api-changes: list the fields and field docs of the Service API that differ between two Kubernetes versions, FROM and TO
# FROM defaults to the newest supported release, and TO to the newest published one. It fails if anything differs.
TO ?= $(shell hack/kubernetes-releases.sh published)
api-changes:
	@go run ./hack/apichanges $(addprefix -from=,$(FROM)) $(TO)

##@ Tests of the checks

## selftest: check that every fault is caught in every setup, and the other laws on a sample, or whole on SHARD (such as 1/8)
selftest: build
	$(BIN) selftest $(addprefix --shard=,$(SHARD)) --report-dir $(REPORT_DIR)/selftest

## selftest-quick: check only that every fault is caught on the reference
selftest-quick: build
	$(BIN) selftest --quick --report-dir $(REPORT_DIR)/selftest-quick

## selftest-complete: name every check that no fault makes fail, of all checks or of SHARD (such as 1/8)
selftest-complete: build
	$(BIN) selftest --complete --quick --seed $(COMMITS) $(addprefix --shard=,$(SHARD)) --report-dir $(REPORT_DIR)/selftest-complete

## catches: record the cheapest check that catches each fault, or each of FAULTS, in each setup
# It fails on a new escape, after recording it.
catches: build
	$(BIN) selftest $(addprefix --fault=,$(FAULTS)) --write-table internal/run/catches/catches.tsv --report-dir $(REPORT_DIR)/catches

## escapes-sample: fail on a new escape, in a setup and a sample of faults that rotate with the commit
COMMITS = $(shell git rev-list --count HEAD 2>/dev/null || echo 0)
escapes-sample: build
	set -- kind quick in-use certificate-16 certificate-12; shift $$(($(COMMITS) % $$#)); $(BIN) selftest escapes --setup $$1 --sample 40 --seed $(COMMITS)

## variants: check that RUNS combinations of legal variants pass, from a seed that changes with each commit
variants: build
	$(BIN) selftest variants --runs $(RUNS) --seed $$(($(COMMITS) * $(RUNS)))

## disturbances: check that other controllers, outages and deleted namespaces change no verdict in RUNS runs
# The seeds change with each commit.
disturbances: build
	$(BIN) selftest disturbances --runs $(RUNS) --seed $$(($(COMMITS) * $(RUNS)))

## replay: prove the reproducer script of every API and allocation fault (needs kubectl)
replay: build
	go run ./hack/replay -conformance $(BIN)

## replay-sample: the same for a sample of faults
replay-sample: build
	go run ./hack/replay -conformance $(BIN) -sample 20

## real-bugs: score --smoke and --quick in the lab against 30 bugs in kube-apiserver and kube-proxy (needs iptables)
REAL_BUGS_FLAGS ?=
real-bugs: build
	go run ./hack/realbugs -conformance $(BIN) -servers "$(SERVERS)" $(REAL_BUGS_FLAGS)

##@ Measurements and recorded data

## bench: compare the speed of the working tree with the commit BASE, in COUNT alternating runs of BENCH
BASE  ?= main
BENCH ?= reference
bench: build
	cd bench && go run . compare -base "$(BASE)" -count $(or $(COUNT),5) $(BENCH)

## bench-allocators: compare the reference allocator with Kubernetes' own
bench-allocators: build
	cd bench && go run . allocators

## measure: time the runs in MEASURE (default: the build, reference and lab runs) and update docs/reference/evidence.md
MEASURE ?=
measure: build
	cd bench && go run . runs -count $(or $(COUNT),3) $(MEASURE) && go run . servers && go run . page

## budget-update: record the current counts in bench/budget.json
budget-update:
	go run ./hack/budget -write bench/budget.json

## durations: record how long each check takes, from the report that "make kind" wrote and, for --slow, the published ones
durations:
	go run ./hack/durations $(REPORT_DIR)/kind reports/kind/v1.37.1/iptables/bundle.tar.gz reports/kind/v1.37.1/distribution-nftables/bundle.tar.gz

## plan: regenerate the scenarios and composed writes of the generated checks, after a change to their tables or outcomes
plan:
	go generate ./internal/model/scenario/coverage ./internal/model/writes/plan

##@ Publishing

## reports: verify the bundles in reports/ and regenerate their index
reports: build
	$(BIN) report index reports

## site: generate the website for reports/ in SITE
SITE ?= site
site: build
	$(BIN) report site reports --out $(SITE)

## picture: take the README's screenshot of the published kind report (needs Chromium)
picture: build
	hack/picture.sh

## compat-baseline: record the current API, commands and flags as released
compat-baseline: compat
	cd tools && go run ./apicheck -write .. "$(RELEASED)/api.zip"
	WRITE_COMMANDS="$(RELEASED)/commands.txt" go test -count=1 ./internal/cli -run '^TestReleasedCommands'

## release: build the release archives and checksums in DIST
DIST ?= dist
release:
	hack/release.sh $(DIST)
