# chronik's tasks. `make` alone lists them.

GOLANGCI_LINT_VERSION := v2.15.0
ACTIONLINT_VERSION := v1.7.12
RUFF_VERSION := 0.17.8

# How long each fuzz target runs, and how often the crash test kills the broker.
T ?= 10s
N ?= 5

# How many seeds the simulator and the model test run: in all, and at most for each planted mistake.
SEEDS ?= 2000

# A seed, or a file with a scenario, whose trace the model test prints.
REPLAY ?=

# How many states of the small cluster are visited.
STATES ?= 1000000

# What interop runs against (empty: a chronik-server of its own), and which suites.
BROKER ?=
SUITE ?=
DATA_DIR ?=

# How often each figure is taken.
RUNS ?= 5

# How often each failure is injected, which client measures it, and on which system.
TRIALS ?= 20
CLIENT ?= both
TARGET ?= chronik

# More flags for the program behind a target.
ARGS ?=

# How many GiB a node misses before it comes back, and a lagging consumer reads.
GIB ?= 10

# What is profiled, for how long, and where it is kept (empty: .cache/profile/SHAPE).
SHAPE ?= callers
LENGTH ?= 10
OUT ?=

# Which benchmarks run, how long each, and the commit that they are compared with.
BASE ?= HEAD
BENCH ?= .
BENCHTIME ?= 100ms

# Which workloads put nodes under stress (empty: all), and what share of partitions,
# producers, connections and consumers they have.
ONLY ?=
SHARE ?= 1

# What the fault harness runs: the first seed, how long each run is loaded, and which
# faults (empty: all).
SEED ?= 1
SECONDS ?= 60
FAULTS ?=

# What a release is built for, as os/arch,os/arch (empty: all), and where it goes.
PLATFORMS ?=
DIST ?= dist

# Which of the console's specs run, or which pages get screenshots (empty: all).
SPEC ?=
PAGE ?=

# The folder whose packages are fuzzed, or tested for races.
PACKAGES ?= .

# How long each of the nightly searches runs.
MINUTES ?= 60

# Not empty: also the checks that take minutes.
LONG ?=

LINT := .cache/bin/golangci-lint-$(GOLANGCI_LINT_VERSION)
RUFF := .cache/ruff-$(RUFF_VERSION)/bin/ruff

.DEFAULT_GOAL := help
.PHONY: help build release packages test race structure lint format web web-check console screenshots console-figures interop acceptance failover catchup figures figures-schemas figures-retries figures-many operator compare compare-tiering compare-mirror stress profile pgo bench guard faults fuzz crash sim model plants explore nightly apis extensions metrics settings clean

help: ## list the tasks
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-15s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

# The programs of a release take the same profile, so what they share is compiled once.
RELEASED := ./cmd/chronik ./cmd/chronik-server

build: ## build the programs into bin/
	CGO_ENABLED=0 go build -trimpath -pgo=cmd/chronik-server/default.pgo -o bin/ $(RELEASED)
	CGO_ENABLED=0 go build -trimpath -o bin/ $(filter-out $(RELEASED),$(wildcard ./cmd/*))

release: ## build archives, .deb, .rpm, images and the chart of a tag, or else a snapshot: PLATFORMS=linux/amd64 DIST=dist
	CGO_ENABLED=0 go -C packaging run -trimpath . -platforms '$(PLATFORMS)' -out '$(abspath $(DIST))'

# As root. Installs the platforms that it uses.
packages: ## build the packages twice, compare them, and run the chart on Kubernetes; with LONG=1 also systemd, podman and Wine
	packaging/check/run $(if $(LONG),-long)

test: ## run the tests
	go test ./... ./test/...

race: ## run the tests with the race detector: PACKAGES=folder
	CGO_ENABLED=1 go test -race -short ./$(PACKAGES)/... $(if $(filter .,$(PACKAGES)),./test/...)

format: ## format the sources
	gofmt -w chroniktest cmd internal packaging test

structure: ## check formatting, layers, sizes and links
	@unformatted=$$(gofmt -l chroniktest cmd internal packaging test); [ -z "$$unformatted" ] || { echo "not formatted: $$unformatted"; exit 1; }
	go test ./internal/testkit/archtest

lint: structure $(LINT) $(RUFF) ## check the sources and the workflow (golangci-lint, ruff and actionlint, pinned; installed on first use)
	$(LINT) run ./... ./test/...
	cd packaging && CGO_ENABLED=0 GOFLAGS=-trimpath ../$(LINT) run ./...
	$(RUFF) check --no-cache --isolated --select E4,E9,F packaging test
	GOFLAGS=-trimpath go run github.com/rhysd/actionlint/cmd/actionlint@$(ACTIONLINT_VERSION) .github/workflows/*.yml

$(LINT):
	@mkdir -p $(@D)
	GOBIN=$(CURDIR)/.cache/bin go install -gcflags=all=-dwarf=false -ldflags=-w github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(GOLANGCI_LINT_VERSION)
	mv .cache/bin/golangci-lint $@

$(RUFF):
	python3 -m venv .cache/ruff-$(RUFF_VERSION)
	.cache/ruff-$(RUFF_VERSION)/bin/pip install --quiet --disable-pip-version-check ruff==$(RUFF_VERSION)

# npm writes this file last.
NODE_MODULES := web/node_modules/.package-lock.json

$(NODE_MODULES): web/package-lock.json
	cd web && npm ci

web: $(NODE_MODULES) ## build the console's files from web/ into internal/gateway/console/dist (needs Node)
	cd web && npm run build

web-check: $(NODE_MODULES) ## check the sources in web/, and that internal/gateway/console/dist was built from them
	cd web && npm run check
	@before=$$(mktemp -d) && trap 'rm -rf "$$before"' EXIT && cp -R internal/gateway/console/dist "$$before" && $(MAKE) -s web && \
	{ diff -rq "$$before/dist" internal/gateway/console/dist || { echo 'internal/gateway/console/dist was out of date, and is now rebuilt: commit it'; exit 1; }; }

# These three install what they need: Chromium, a font, kcat and npm's packages.
console: build ## click through the console in Chromium, against real nodes: SPEC="topics groups"
	go run ./test console $(SPEC)

screenshots: build ## take pictures of the console's pages, into .cache/console/screenshots: PAGE=regexp
	go run ./test console -task -screenshots -grep '$(PAGE)' screenshots

console-figures: build ## measure the console's first view, and search and tail over ten million records: ARGS="-records 100000"
	go run ./test console -task -runs $(RUNS) $(ARGS) figures

interop: build ## run Kafka's tools and other clients against chronik: BROKER=host:port SUITE=name,name ARGS=-ci|-long
	go run ./test interop -server bin/chronik-server -broker '$(BROKER)' -suite '$(SUITE)' -data-dir '$(DATA_DIR)' $(ARGS)

acceptance: build ## check what three nodes guarantee, step by step, with Kafka's tools
	go run ./test acceptance -server bin/chronik-server

failover: build ## measure how long clients are held up when a node dies, is paused, restarts: TRIALS=20 CLIENT=java|franz|both TARGET=chronik|kafka
	go run ./test measure failover -server bin/chronik-server -trials $(TRIALS) -client '$(CLIENT)' -target '$(TARGET)'

catchup: build ## measure a node that comes back and has missed a lot, and clients meanwhile: GIB=10
	go run ./test measure catchup -server bin/chronik-server -gib $(GIB)

figures: build ## measure start, idle memory and CPU, connections, commits, of one node and of three: RUNS=5
	go run ./test measure figures -server bin/chronik-server -runs $(RUNS)

operator: build ## measure how fast chronik answers, and topic grep over ten million records
	go run ./test measure operator -server bin/chronik-server -chronik bin/chronik

figures-retries: build ## measure what failing records cost a share group: RUNS=5
	go run ./test measure retries -server bin/chronik-server -runs $(RUNS) $(ARGS)

figures-schemas: build ## measure the schema registry, and the validation of records: RUNS=5
	go run ./test measure figures-schemas -server bin/chronik-server -runs $(RUNS) $(ARGS)

# 10,000 partitions take 11,112 open files a node.
figures-many: build ## measure three nodes with 10,000 partitions × 3, and metadata of 1,000,000 partitions in a process
	go run ./test measure figures-many -server bin/chronik-server
	go run ./test measure metadata

# With ARGS it leaves out tiered storage, which takes the longest.
compare: build ## measure Apache Kafka and chronik in turn, three nodes each, on a machine with nothing else to do: ARGS="--turns 3 --only one,partitions"
	@mkdir -p .cache
	bin/chronik-bench compare --report .cache/benchmark.html --table .cache/benchmark.md $(ARGS)
	$(if $(ARGS),,$(MAKE) compare-tiering compare-mirror)

# As root, which may drop the page cache, and with 4.5 times GIB of disk. Installs MinIO.
compare-tiering: build ## the part of compare that measures tiered storage, on a directory and on MinIO: GIB=10 ARGS="-only read -columns kafka,directory"
	@mkdir -p .cache
	go run ./test measure stress -tiering -gib $(GIB) -table .cache/tiering.md $(ARGS)

compare-mirror: build ## the part of compare that measures a mirror beside MirrorMaker 2: ARGS="-only chronik -nodes 1 -gib 1"
	@mkdir -p .cache
	go run ./test measure mirroring -table .cache/mirroring.md $(ARGS)

# The manual's figures are of one commit, by default the last that changed more than the manual. Its programs are built once, from
# a clone, so the figures that one part writes into this checkout do not change what the next part measures.
COMMIT ?= $(shell git log -1 --format=%h -- . ':!docs' ':!*.md' 2>/dev/null)
MEASURED := .cache/performance/$(shell git rev-parse --short=12 '$(COMMIT)' 2>/dev/null)
PARTS ?= compare tiering mirroring failover slow-disk many schemas large distant

# Each part but compare is a scenario of test/measure, and writes the block of its name.
PART_tiering := stress -tiering -bench $(MEASURED)/chronik-bench -only produce,read -columns kafka,directory -gib 1.5 -turns 1 -seconds 6
PART_mirroring := mirroring -gib 0.5 -seconds 8
PART_failover := failover -client java -trials 3 -kinds 'nothing,leader killed,both killed,leader paused,leader cut off,leader restarted'
PART_slow-disk := stress -only slow-disk -seconds 10
PART_many := figures-many -idle 10s -settle 5s
PART_schemas := figures-schemas -runs 1 -validated 800000
PART_large := large -chronik $(MEASURED)/chronik
PART_distant := distant

# As root, on a machine with nothing else to do. A part that fails does not stop the others.
.PHONY: performance performance-compare
performance: $(MEASURED)/test ## measure the manual's figures, and write them into it: PARTS="compare tiering" COMMIT=hash ARGS=flags
	@$(if $(PARTS),$(MAKE) --no-print-directory -k -j1 COMMIT=$(notdir $(MEASURED)) $(addprefix performance-,$(PARTS)))

performance-compare: $(MEASURED)/test
	$(MEASURED)/chronik-bench compare --results $(MEASURED)/compare $(ARGS)
	$(MEASURED)/chronik-bench compare --results $(MEASURED)/compare --render .

performance-%: $(MEASURED)/test
	$(if $(PART_$*),,$(error there is no part $*; docs/reference/performance.md lists them))
	$< measure $(PART_$*) -server $(MEASURED)/chronik-server -table $(MEASURED)/$*.md -block $* $(ARGS)

$(MEASURED)/test:
	commit=$$(git rev-parse --verify '$(COMMIT)') && clone=$$(mktemp -d) && trap 'rm -rf "$$clone"' EXIT && \
	git clone -q --shared --no-checkout . "$$clone" && git -C "$$clone" checkout -q --detach $$commit && \
	GOFLAGS=-buildvcs=true make -C "$$clone" build && CGO_ENABLED=0 go -C "$$clone" build -trimpath -o bin/ ./test && \
	mkdir -p $(@D) && mv "$$clone"/bin/* $(@D)

# Counting system calls needs strace and permission to trace; without them it reports what /proc has.
profile: build ## load three nodes, and print what a batch costs them and where: SHAPE=callers|large|small|one|consume|transactions|partitions|partitions-full LENGTH=10 OUT=dir ARGS="-rate 2000"
	go run ./test measure profile -server bin/chronik-server -shape $(SHAPE) -seconds $(LENGTH) -out '$(OUT)' $(ARGS)

# Go's compiler takes the file for every build of chronik-server. Renew it after changes on the
# path of a record.
pgo: build ## profile three nodes in all shapes, for Go's compiler: LENGTH=10
	go run ./test measure profile -server bin/chronik-server -seconds $(LENGTH) -pgo cmd/chronik-server/default.pgo

bench: ## run the benchmarks, briefly, with what they allocate: BENCH=regexp BENCHTIME=100ms
	go test -run '^$$' -bench '$(BENCH)' -benchtime $(BENCHTIME) -benchmem ./chroniktest ./cmd/... ./internal/...

guard: RUNS = 6
guard: ## compare the benchmarks with those of another commit, and fail where one is slower or allocates more: BASE=commit BENCH=regexp RUNS=6 BENCHTIME=100ms
	go run ./test measure guard -base '$(BASE)' -bench '$(BENCH)' -runs $(RUNS) -benchtime $(BENCHTIME)

# With 30 GiB of disk for cold, and room for some 20,000 open files.
stress: SECONDS = 20
stress: build ## put three nodes under stress, and count what they keep: ONLY=name,name SECONDS=20 GIB=10 SHARE=1 TARGET=chronik|kafka
	go run ./test measure stress -server bin/chronik-server -bench bin/chronik-bench -only '$(ONLY)' -seconds $(SECONDS) -gib $(GIB) -share $(SHARE) -target '$(TARGET)'

# As root. Installs what it needs: nftables, iproute2, Java, Kafka's jars, librdkafka.
faults: RUNS = 10
faults: build ## inject faults into clusters of real processes: RUNS=10 SEED=1 SECONDS=60 TARGET=chronik|kafka FAULTS=name,name
	go build -o .cache/bin/test ./test
	.cache/bin/test faults -target $(TARGET) -server bin/chronik-server -runs $(RUNS) -seed $(SEED) -length $(SECONDS)s -faults '$(FAULTS)'

fuzz: ## run every fuzz target for a while: T=10s PACKAGES=folder
	.ci/fuzz '$(T)' '$(PACKAGES)'

crash: ## kill -9 a broker under load and compare what it kept: N=5
	@go test ./internal/testkit/brokertest -list '^TestCrash' | grep '^TestCrash' || { echo 'no crash test'; exit 1; }
	go test ./internal/testkit/brokertest -run '^TestCrash' -count=1 -v -timeout 60m -args -crash.rounds=$(N)

sim: ## run seeded clusters in virtual time, and check their invariants: SEEDS=2000
	go run ./cmd/chronik-sim -seeds $(SEEDS)
	go run ./cmd/chronik-sim -groups -seeds $$(($(SEEDS) / 5 + 1))

model: ## run whole nodes in virtual time, and compare each replica with a model: SEEDS=2000 SEED=1 REPLAY=seed|file ARGS=-model.survey
	go test ./internal/testkit/modeltest -run '^$(if $(REPLAY),TestReplay,TestSeeds)$$' -count=1 -v -timeout 0 \
		-args -model.seeds $(SEEDS) -model.from $(SEED) -model.replay '$(or $(abspath $(wildcard $(REPLAY))),$(REPLAY))' $(ARGS)

# Two of the mistakes are first found after more than 1,500 seeds.
plants: SEEDS = 20000
plants: ## plant each mistake, and run seeds or its test until it is found: SEEDS=20000
	go run ./cmd/chronik-sim -plants -seeds $(SEEDS)

explore: ## visit all states of a small cluster, breadth first: STATES=1000000
	go run ./cmd/chronik-explore -states $(STATES)
	go run ./cmd/chronik-explore -states $(STATES) -records 1 -crashes 1 -losses 1 -elections 1 -changes 0 -configs 0 -breaks 0 -delays 3

nightly: N = 50
nightly: RUNS = 50
nightly: T = 1m
nightly: LONG = 1
nightly: ## the long searches, and all that CI leaves out: MINUTES=60 N=50 RUNS=50 T=1m STATES=1000000 LONG=1 SUITE= PACKAGES=. PLATFORMS= ONLY="step step"
	MINUTES=$(MINUTES) N=$(N) RUNS=$(RUNS) T=$(T) STATES=$(STATES) LONG=$(LONG) SUITE=$(SUITE) PACKAGES=$(PACKAGES) \
		PLATFORMS=$(PLATFORMS) .ci/nightly $(ONLY)

apis: ## regenerate docs/reference/apis.md from the table of APIs
	go test ./internal/node/api -run '^TestApisDoc' -count=1 -args -update

extensions: ## regenerate docs/reference/extensions.md from the table of tagged fields
	go test ./internal/kafka/extension -run '^TestExtensionsDoc' -count=1 -args -update

metrics: ## regenerate docs/reference/metrics.md from the list of metrics
	go test ./internal/node/metrics -run '^TestMetricsDoc' -count=1 -args -update

settings: ## regenerate docs/reference/settings.md from the tables of settings
	go test ./internal/node/config -run '^TestSettingsDoc' -count=1 -args -update

clean: ## remove what was built and installed
	rm -rf bin dist .cache
