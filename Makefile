# Builds, tests and checks orch. You need Go and make.
# Start with `make demo` or `make test`. `make help` lists the targets.

VERSION := $(shell sed -n 's/^var version = "\(.*\)"$$/\1/p' cmd/orch/version.go)
COMMIT  := $(shell git rev-parse --short HEAD 2>/dev/null)

# All targets use the same compiler flags, so that they share the build cache. Only the race detector needs cgo.
# Debug information is disabled because the linker would strip it anyway.
# GOGC=400 speeds up the compiler at the cost of memory.
export CGO_ENABLED = 0
export GOFLAGS := $(GOFLAGS) -trimpath -gcflags=all=-dwarf=false

BUILD     = GOGC=400 go build -ldflags '-s -w -X main.version=$(VERSION) -X main.commit=$(COMMIT)'
PLATFORMS = linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
CHECKERS  = ./.ci/arrows ./.ci/binary ./.ci/dist ./.ci/headers ./.ci/promises ./.ci/suite ./.ci/vuln
TOOL      = go tool -modfile=.ci/tools/go.mod
LINT      = $(TOOL) golangci-lint

# No source file depends on the architecture, so this and make lint vet all code.
VET_MACOS = GOGC=400 GOOS=darwin GOARCH=arm64 go vet ./...

# .ci/suite/groups.go defines which directories each target tests. GOGC=400 trades memory for speed,
# because the tests run thousands of nodes on as few as two cores.
SUITE = go build -o .cache/suite ./.ci/suite && GOGC=400 ORCH_BIN='$(CURDIR)/bin/orch' exec .cache/suite

.PHONY: help build dist test test-all test-ci test-random test-stores test-unprivileged test-vm preflight stress fuzz soak client check lint vuln demo demo-stop sim bench docs clean

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  make %-17s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

build: ## build the static binary bin/orch
	$(BUILD) -o bin/orch ./cmd/orch

DIST ?= dist

dist: ## build archives, .deb and .rpm packages, and checksums in DIST=dist (for one platform: PLATFORMS=linux/amd64)
	$(BUILD) -o '$(DIST)/.programs/native' ./cmd/orch
	@for p in $(PLATFORMS); do \
		echo "build for $$p"; \
		GOOS=$${p%/*} GOARCH=$${p#*/} $(BUILD) -o '$(DIST)/.programs/'$$p ./cmd/orch || exit 1; \
	done
	go run ./.ci/dist -version '$(VERSION)' -programs '$(DIST)/.programs' -o '$(DIST)' $(PLATFORMS)
	@rm -r '$(DIST)/.programs'

# test-all and test-ci add their groups to the run of make test, because the suite repeats no test within one run.
SUITE_ARGS =

test: build ## run go test -short ./... and a smoke test with real nodes
	@$(SUITE) $(SUITE_ARGS) test

test-all: ## run make test, all tests that -short skips, and the Docker, systemd, browser and race tests
	@$(MAKE) --no-print-directory test SUITE_ARGS=test-all

test-ci: ## run make test-all without the weekly tests
	@$(MAKE) --no-print-directory test SUITE_ARGS='-quick test-all'

# A seed does not determine these runs, so CI leaves them out. Each test skips itself unless a flag or variable asks for it.
FIRST ?= 1
RANDOM_TEST = GOGC=400 ORCH_TEST_INTEGRATION=1 ORCH_BIN='$(CURDIR)/bin/orch' go test -count=1 -timeout 1h

test-random: build ## run the long tests: random steps on virtual and real clusters from the seed FIRST=1, and mutations of the core (not in CI)
	failed=0; \
	$(RANDOM_TEST) ./scenarios/tests/year -run '^(TestYear|TestSeeds)$$' -first $(FIRST) -years 30 -seeds 6 || failed=1; \
	$(RANDOM_TEST) ./peer/requests -run '^(TestRequestsForOneJobAreLinearizable|TestRetriesTakeEffectOnceUnderFaults)$$' \
		-histories || failed=1; \
	SEED=$(FIRST) $(RANDOM_TEST) ./scenarios/tests/nodes -run '^(TestRetriesDuringAStall|TestRequests)$$' \
		-histories -requests.random 3000 || failed=1; \
	$(RANDOM_TEST) ./scenarios/tests/docker -run '^TestSameAsDockerCompose$$' -diff.default || failed=1; \
	$(RANDOM_TEST) ./scenarios/tests/sim -run '^TestMutationsAreCaught$$' -mutations || failed=1; \
	exit $$failed

test-stores: build ## repeat tests with other Docker versions, image stores and releases, and with a registry (needs root and docker-registry)
	@$(SUITE) test-stores

# A container with Docker's default capabilities lacks these two.
UNPRIVILEGED = setpriv --bounding-set=-sys_admin,-net_admin --inh-caps=-sys_admin,-net_admin

test-unprivileged: build ## repeat the demo and the tests of network namespaces without CAP_SYS_ADMIN and CAP_NET_ADMIN (needs root)
	@KEEP=0 $(UNPRIVILEGED) scenarios/demo.sh
	@$(UNPRIVILEGED) sh -c "$(SUITE) test-unprivileged"

test-vm: ## test the package on a real kernel: Debian 13 in QEMU (needs root, debootstrap and qemu-system-x86)
	@$(SUITE) test-vm

# BASE defaults to the merge base with the upstream branch. If nothing differs from it, as in a fresh clone, HEAD~1 is used.
UPSTREAM    = $(shell git merge-base HEAD '@{upstream}' 2>/dev/null || git rev-parse HEAD)
CHANGE_BASE = $(or $(BASE),$(if $(shell git diff --name-only $(UPSTREAM) -- | head -n 1),$(UPSTREAM),HEAD~1))

preflight: build lint client ## before you push: lint, make client, vet for macOS, make test, and all tests of the packages changed since BASE
	$(VET_MACOS)
	@$(SUITE) test
	@$(SUITE) -changed '$(CHANGE_BASE)' test-all

COUNT ?= 5

stress: build ## test the packages changed since BASE=HEAD, COUNT=5 times under CPU load
	@$(SUITE) -changed '$(or $(BASE),HEAD)' -count $(COUNT) -busy test-all

# Every decoder of network or disk data has a fuzz target next to its tests.
# A failing input is saved in testdata/fuzz and becomes a regression test.
# The limit is a number of inputs, because go test can report an expired time limit as a failure.
# Minimizing is limited too, because by default it can take a minute for each input that adds coverage.
INPUTS ?= 30000

fuzz: ## fuzz the decoders of network and disk data, with INPUTS=30000 inputs each
	@for t in $$(grep -ro --include='*_test.go' '^func Fuzz[A-Za-z]*' . | sed 's/func //'); do \
		echo "$$t"; \
		go test -run '^$$' -fuzz "^$${t##*:}\$$" -fuzztime $(INPUTS)x -fuzzminimizetime 100x $${t%/*} || exit 1; \
	done

# Options of make soak. RACE=1 builds the agents with the race detector.
# By default, the seed comes from the clock. A failed run prints its seed and how to repeat it.
# NAT=1 injects no faults. It runs five nodes, three of them behind NAT, and checks that none is declared dead.
MINUTES ?= 30
FAULTS  ?= 300
NODES   ?= 7
JOBS    ?= 40
ROUNDS  ?= 6
SEED    ?= 0
SOAKED   = $(CURDIR)/bin/orch$(if $(filter-out 0,$(RACE)),-race)
SOAK     = $(if $(filter-out 0,$(NAT)),-run '^$$' -bench '^BenchmarkNATSoak$$',-run '^TestSoak$$')

soak: build ## inject FAULTS=300 faults over MINUTES=30 and check the cluster (NODES=7 JOBS=40 ROUNDS=6 SEED= RACE=1 NAT=1 LOGS=dir)
	$(if $(filter-out 0,$(RACE)),CGO_ENABLED=1 go build -race -o '$(SOAKED)' ./cmd/orch)
	ORCH_TEST_INTEGRATION=1 ORCH_BIN='$(SOAKED)' go test ./scenarios/tests/nodes -count=1 -v $(SOAK) -timeout 6h -args -soak.over $(MINUTES)m \
		-soak.faults $(FAULTS) -soak.nodes $(NODES) -soak.jobs $(JOBS) -soak.rounds $(ROUNDS) -soak.seed $(SEED) -soak.quiet 1m \
		$(if $(filter-out 0,$(RACE)),-soak.raced) $(if $(LOGS),-soak.logs $(abspath $(LOGS)))

client: build ## generate a Go client from the OpenAPI document and test it against a real node
	mkdir -p .ci/client/orch
	$(TOOL) oapi-codegen -config .ci/client/config.yaml api/rest/openapi.json
	cd .ci/client && go mod tidy -diff && go vet ./... && ORCH_BIN='$(CURDIR)/bin/orch' go test -count=1 ./...

# Each platform takes minutes to compile, so only make dist builds darwin/amd64, which has no code of its own.
check: PLATFORMS = linux/amd64 linux/arm64 darwin/arm64
check: build lint ## check formatting, vet, lint, go fix, imports and modules, and build for Linux and macOS
	go run ./.ci/arrows
	go mod tidy -diff
	go fix -diff ./... $(CHECKERS)
	$(VET_MACOS)
	@for p in $(PLATFORMS); do \
		echo "build for $$p"; \
		export GOOS=$${p%/*} GOARCH=$${p#*/}; \
		$(BUILD) -o .cache/orch-$$GOOS-$$GOARCH ./cmd/orch || exit 1; \
	done
	go run ./.ci/binary .cache/orch-linux-amd64 .cache/orch-linux-arm64

lint:
	@out=$$(gofmt -l api bidding cmd gossip peer runtime scenarios .ci) && if [ -n "$$out" ]; then echo "not formatted (gofmt -w):"; echo "$$out"; exit 1; fi
	@for f in $$(grep -rl --include='*_test.go' 'time\.Sleep' .); do grep -qs -e InVirtualTime -e peer/peertest $${f%/*}/*_test.go || { echo "$$f sleeps outside virtual time: wait for what it waits for"; exit 1; }; done
	go run ./.ci/headers api bidding cmd gossip peer runtime scenarios .ci
	go vet ./... $(CHECKERS)
	$(LINT) run ./... $(CHECKERS)

vuln: ## check the code that orch calls for known vulnerabilities (queries vuln.go.dev or GOVULNDB)
	@mkdir -p .cache && rm -f .cache/vuln.json
	$(TOOL) govulncheck -format json ./... > .cache/vuln.part && mv .cache/vuln.part .cache/vuln.json
	@go run ./.ci/vuln .github/SECURITY.md < .cache/vuln.json

demo: build ## run a job on five local nodes, unplug one (without privileges: freeze it), and show the repair (KEEP=1 keeps the cluster)
	@KEEP=$(KEEP) scenarios/demo.sh

demo-stop: ## remove your lab, such as the one left by make demo KEEP=1
	@bin/orch lab down

RUNS ?= 1000

sim: ## run RUNS=1000 deterministic simulations with faults, starting at SEED=0
	go run ./scenarios/tests/sim/run --runs $(RUNS) --seed $(SEED)

bench: build ## run the benchmarks: recovery, up to 300 nodes, comparisons with a plain program and Swarm, a busy host, idle cost, the core
	GOMEMLIMIT=13GiB go test ./peer -v -run '^TestLargeCluster$$' -timeout 3h -large.nodes 300
	go test ./peer -v -run '^TestLimits$$' -parallel 1 -limits.all
	go test ./peer -v -run '^TestHeapOfRemovedJobs$$' -removed.jobs 900
	ORCH_BIN='$(CURDIR)/bin/orch' go test -run '^$$' -bench . -timeout 3h ./...

docs: ## regenerate the OpenAPI document and the references for commands, job fields, alerts, warnings, Compose keys and metrics
	UPDATE_GOLDEN=1 go test -count=1 -run '^(TestOpenAPI|TestJobFieldsPage|TestCodePages)$$' ./api/rest
	UPDATE_GOLDEN=1 go test -count=1 -run '^TestTable$$' ./cmd/orch/compose
	UPDATE_GOLDEN=1 go test -count=1 -run '^(TestDocs|TestMetricsAreDocumented)$$' ./cmd/orch/commands ./cmd/orch/commands/agent
	UPDATE_GOLDEN=1 go test -count=1 -run '^TestFamiliesAreDocumented$$' ./peer/monitor/metrics

clean: ## remove build output
	rm -rf bin dist .cache .ci/client/orch
