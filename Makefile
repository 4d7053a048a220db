# Everything there is to do with this tree. On a fresh machine with Go and make:
# `make demo` shows it, `make test` proves it.

VERSION := $(shell sed -n 's/^var version = "\(.*\)"$$/\1/p' cmd/orch/version.go)
COMMIT  := $(shell git rev-parse --short HEAD 2>/dev/null)

# All is compiled in one way, or a fresh machine would compile every module anew for each
# command. The race detector needs cgo. GOGC buys the compiler time for memory,
# and it makes nothing for debuggers, since nothing that is linked here would keep it.
export CGO_ENABLED = 0
export GOFLAGS := $(GOFLAGS) -trimpath -gcflags=all=-dwarf=false

BUILD     = GOGC=400 go build -ldflags '-s -w -X main.version=$(VERSION) -X main.commit=$(COMMIT)'
PLATFORMS = linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
CHECKERS  = ./.ci/arrows ./.ci/binary ./.ci/dist ./.ci/headers ./.ci/promises ./.ci/suite ./.ci/vuln
TOOL      = go tool -modfile=.ci/tools/go.mod
LINT      = $(TOOL) golangci-lint

# .ci/suite/groups.go says which tests each target runs. Memory is cheaper than time
# here: two cores run thousands of nodes.
SUITE = go build -o .cache/suite ./.ci/suite && GOGC=400 ORCH_BIN='$(CURDIR)/bin/orch' exec .cache/suite

.PHONY: help build dist quick test test-all test-stores test-vm preflight stress page race fuzz soak client check lint vuln demo demo-stop sim bench docs clean

help: ## this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  make %-10s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

build: ## bin/orch, static
	$(BUILD) -o bin/orch ./cmd/orch

DIST ?= dist

dist: ## archives, .deb and .rpm packages and checksums in DIST=dist (PLATFORMS=linux/amd64 narrows it)
	$(BUILD) -o '$(DIST)/.programs/native' ./cmd/orch
	@for p in $(PLATFORMS); do \
		echo "build for $$p"; \
		GOOS=$${p%/*} GOARCH=$${p#*/} $(BUILD) -o '$(DIST)/.programs/'$$p ./cmd/orch || exit 1; \
	done
	go run ./.ci/dist -version '$(VERSION)' -programs '$(DIST)/.programs' -o '$(DIST)' $(PLATFORMS)
	@rm -r '$(DIST)/.programs'

quick: ## the tests of cores, codecs and commands
	@$(SUITE) quick

test: build ## also virtual clusters, and a short run of real nodes on loopback
	@$(SUITE) test

test-all: build ## also seeded runs, engines, machines, browser and race detector (AFTER=test leaves out what make test runs)
	@$(SUITE) -after '$(AFTER)' test-all

test-stores: build ## images between several image stores, with a registry, and after an upgrade of Docker (needs root and docker-registry)
	@$(SUITE) stores

test-vm: ## the package on a real kernel: Debian 13 in QEMU (needs root, debootstrap and qemu-system-x86)
	@$(SUITE) vm

# Without BASE, the change is all that the upstream branch lacks. If that is nothing, as in a fresh clone, it is the last commit.
UPSTREAM    = $(shell git merge-base HEAD '@{upstream}' 2>/dev/null || git rev-parse HEAD)
CHANGE_BASE = $(or $(BASE),$(if $(shell git diff --name-only $(UPSTREAM) -- | head -n 1),$(UPSTREAM),HEAD~1))

preflight: build lint ## before you push: lint, vet for macOS, make test, and the real-node tests of what changed since BASE
	GOOS=darwin GOARCH=arm64 go vet ./...
	@$(SUITE) test
	@$(SUITE) -after test -since '$(CHANGE_BASE)' test-all

COUNT ?= 5

stress: build ## the tests of the packages that differ from BASE=HEAD, COUNT=5 times on busy cores
	@$(SUITE) -changed '$(or $(BASE),HEAD)' -count $(COUNT) -busy test-all

page: build ## of test-all: the dashboard in Chromium, also with 30 real nodes, and with 1,000 lines a second for a minute
	@$(SUITE) page

race: ## of test-all: the tests of one process under the race detector
	@$(SUITE) race

# Every decoder of what comes by wire or from disk has a target beside its tests. An input
# that breaks one is kept under testdata/fuzz, and from then on every run of the tests has it.
# They are counted, since go test may take the end of a time limit for a failure.
INPUTS ?= 30000

fuzz: ## feed the decoders of wire and disk with anything, INPUTS=30000 to each
	@for t in $$(grep -ro --include='*_test.go' '^func Fuzz[A-Za-z]*' . | sed 's/func //'); do \
		echo "$$t"; \
		go test -run '^$$' -fuzz "^$${t##*:}\$$" -fuzztime $(INPUTS)x $${t%/*} || exit 1; \
	done

# What make soak does; with RACE=1 the agents are built with the race detector. Without
# SEED the clock gives one. A run that fails says which, and how to repeat it. With NAT=1
# nothing is broken: five nodes, three of them behind NAT, must take nobody for dead.
MINUTES ?= 30
FAULTS  ?= 300
NODES   ?= 7
JOBS    ?= 40
ROUNDS  ?= 6
SEED    ?= 0
SOAKED   = $(CURDIR)/bin/orch$(if $(filter-out 0,$(RACE)),-race)
SOAK     = $(if $(filter-out 0,$(NAT)),-run '^$$' -bench '^BenchmarkNATSoak$$',-run '^TestSoak$$')

soak: build ## break nodes for MINUTES=30 in FAULTS=300 ways, and look (NODES=7 JOBS=40 ROUNDS=6 SEED= RACE=1 NAT=1 LOGS=dir)
	$(if $(filter-out 0,$(RACE)),CGO_ENABLED=1 go build -race -o '$(SOAKED)' ./cmd/orch)
	ORCH_BIN='$(SOAKED)' go test ./scenarios -count=1 -v $(SOAK) -timeout 6h -args -soak.over $(MINUTES)m \
		-soak.faults $(FAULTS) -soak.nodes $(NODES) -soak.jobs $(JOBS) -soak.rounds $(ROUNDS) -soak.seed $(SEED) -soak.quiet 1m \
		$(if $(filter-out 0,$(RACE)),-soak.raced) $(if $(LOGS),-soak.logs $(abspath $(LOGS)))

client: build ## a Go client made of the OpenAPI document, in use against a real node
	mkdir -p .ci/client/orch
	$(TOOL) oapi-codegen -config .ci/client/config.yaml api/rest/openapi.json
	cd .ci/client && go mod tidy -diff && go vet ./... && ORCH_BIN='$(CURDIR)/bin/orch' go test -count=1 ./...

check: build lint ## what must hold of the source: format, vet, lint, imports, modules, platforms
	go run ./.ci/arrows
	go mod tidy -diff
	@for p in $(PLATFORMS); do \
		echo "vet and build for $$p"; \
		export GOOS=$${p%/*} GOARCH=$${p#*/}; \
		go vet ./... && go build ./... && $(BUILD) -o .cache/orch-$$GOOS-$$GOARCH ./cmd/orch || exit 1; \
	done
	go run ./.ci/binary .cache/orch-linux-amd64 .cache/orch-linux-arm64

lint:
	@out=$$(gofmt -l api bidding cmd gossip peer runtime scenarios .ci) && if [ -n "$$out" ]; then echo "not formatted (gofmt -w):"; echo "$$out"; exit 1; fi
	@for f in $$(grep -rl --include='*_test.go' 'time\.Sleep' .); do grep -qs -e testing/synctest -e peer/peertest $${f%/*}/*_test.go || { echo "$$f sleeps outside virtual time: wait for what it waits for"; exit 1; }; done
	go run ./.ci/headers api bidding cmd gossip peer runtime scenarios .ci
	go vet ./... $(CHECKERS)
	$(LINT) run ./... $(CHECKERS)

vuln: ## known vulnerabilities in what orch calls; asks vuln.go.dev, or GOVULNDB
	@mkdir -p .cache && rm -f .cache/vuln.json
	$(TOOL) govulncheck -format json ./... > .cache/vuln.part && mv .cache/vuln.part .cache/vuln.json
	@go run ./.ci/vuln .github/SECURITY.md < .cache/vuln.json

demo: build ## five nodes on this machine, a job, a death, the repair (KEEP=1 leaves them up)
	@KEEP=$(KEEP) scenarios/demo.sh

demo-stop: ## end what make demo KEEP=1 left up
	@bin/orch lab down

RUNS ?= 1000

sim: ## simulate clusters in chaos, RUNS=1000 from SEED=0: the same seed, the same run
	go run ./scenarios/sim/run --runs $(RUNS) --seed $(SEED)

bench: build ## measure: repair, clusters of up to a hundred, jobs beside a plain program and Swarm, a busy machine, idle cost, and the cores
	GOMEMLIMIT=13GiB go test ./peer -v -run '^TestLargeCluster$$' -timeout 3h -large.nodes 300
	ORCH_BIN='$(CURDIR)/bin/orch' go test -run '^$$' -bench . -timeout 3h ./...

docs: ## the generated files: the OpenAPI document, and the pages of commands, Compose keys and metrics
	UPDATE_GOLDEN=1 go test -count=1 -run '^TestOpenAPI$$' ./api/rest
	UPDATE_GOLDEN=1 go test -count=1 -run '^TestTable$$' ./cmd/orch/compose
	UPDATE_GOLDEN=1 go test -count=1 -run '^(TestDocs|TestMetricsAreDocumented)$$' ./cmd/orch/commands ./cmd/orch/internal/agentcmd
	UPDATE_GOLDEN=1 go test -count=1 -run '^TestFamiliesAreDocumented$$' ./peer/internal/monitor/metrics

clean: ## remove what was built
	rm -rf bin dist .cache .ci/client/orch
