# chronik's tasks. `make` alone lists them.

GOLANGCI_LINT_VERSION := v2.16.0
ACTIONLINT_VERSION := v1.7.12
RUFF_VERSION := 0.17.9
MYPY_VERSION := 2.5.0
GOVULNCHECK_VERSION := v1.11.0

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

# More flags for the program behind a target.
ARGS ?=

# What the fault harness and the measurements run: the first seed, how many runs, how long each is loaded, on which
# system, and which faults (empty: all).
SEED ?= 1
RUNS ?= 5
SECONDS ?= 60
TARGET ?= chronik
FAULTS ?=

# Which clients and events of the client matrix run (empty: all).
CLIENTS ?=
EVENTS ?=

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

# Which steps of nightly run, or which workloads of stress (empty: all).
ONLY ?=

# Not empty: also the checks that take minutes.
LONG ?=

# Put before a command, this switches on the checks of internal/platform/invariants, also in the servers that it starts.
CHECKED := CHRONIKDEBUG=invariants

LINT := .cache/bin/golangci-lint-$(GOLANGCI_LINT_VERSION)
RUFF := .cache/ruff-$(RUFF_VERSION)/bin/ruff
MYPY := .cache/mypy-$(MYPY_VERSION)/bin/mypy
TESTING_PYTHON := testing/python packaging/check/languages/testdata/python

.DEFAULT_GOAL := help
.PHONY: help build release packages test race structure lint format web web-check console screenshots interop \
	faults matrix fuzz crash sweep sim model month plants explore nightly apis commands extensions metrics dashboard settings clean

help: ## list the tasks
	@awk -F ':.*## ' 'FNR == 1 { print (NR == 1 ? "Build and test" : "\nMeasure") } \
		/^[a-z-]+:.*## / { printf "  make %-15s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

build: ## build the programs into bin/
	CGO_ENABLED=0 go build -trimpath -o bin/ ./cmd/...

release: ## build archives, .deb, .rpm, images, the chart and the packages for tests of a tag, or else a snapshot (needs a JDK and Maven 3.10): PLATFORMS=linux/amd64 DIST=dist
	CGO_ENABLED=0 go -C packaging run -trimpath . -platforms '$(PLATFORMS)' -out '$(abspath $(DIST))'

# As root. Installs the platforms that it uses.
packages: ## build the packages twice, compare them, and run those for tests, and the chart on Kubernetes; with LONG=1 also systemd, podman and Wine
	packaging/check/run $(if $(LONG),-long)

test: ## run the tests
	$(CHECKED) go test -count=1 -vet=off -p 4 ./... ./test/...

race: ## run the tests with the race detector: PACKAGES=folder
	$(CHECKED) CGO_ENABLED=1 CHRONIK_SLOW=1 go test -race -short -timeout 1h ./$(PACKAGES)/... $(if $(filter .,$(PACKAGES)),./test/...)

format: ## format the sources
	gofmt -w chroniktest cmd examples internal packaging test

structure: ## check formatting, layers, sizes and links
	@unformatted=$$(gofmt -l chroniktest cmd examples internal packaging test); [ -z "$$unformatted" ] || { echo "not formatted: $$unformatted"; exit 1; }
	go test ./internal/testkit/archtest

lint: structure $(LINT) $(RUFF) $(MYPY) ## check the sources and the workflow (golangci-lint, ruff, mypy, javac and actionlint, pinned; installed on first use)
	$(LINT) run ./... ./test/... ./examples/go/...
	cd packaging && CGO_ENABLED=0 GOFLAGS=-trimpath ../$(LINT) run ./...
	$(RUFF) check --no-cache --isolated --select E4,E9,F packaging test
	$(RUFF) check --no-cache examples/python test/clients/matrix/python $(TESTING_PYTHON)
	$(RUFF) format --no-cache --diff examples/python test/clients/matrix/python $(TESTING_PYTHON)
	$(MYPY) --strict --cache-dir .cache/mypy examples/python
	$(MYPY) --strict --cache-dir .cache/mypy --config-file test/clients/matrix/python/mypy.ini test/clients/matrix/python
	$(MYPY) --strict --cache-dir .cache/mypy --python-version 3.11 $(TESTING_PYTHON)
	mvn --batch-mode --quiet --file testing/java/lint.xml test-compile
	GOFLAGS=-trimpath go run github.com/rhysd/actionlint/cmd/actionlint@$(ACTIONLINT_VERSION) .github/workflows/*.yml

# Without debug information the compiler is faster. The standard library keeps its flags, and so comes from the build cache.
$(LINT):
	@mkdir -p $(@D)
	GOBIN=$(CURDIR)/.cache/bin go install -gcflags=all=-dwarf=false -gcflags=std= -ldflags=-w github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(GOLANGCI_LINT_VERSION)
	mv .cache/bin/golangci-lint $@

$(RUFF):
	python3 -m venv .cache/ruff-$(RUFF_VERSION)
	.cache/ruff-$(RUFF_VERSION)/bin/pip install --quiet --disable-pip-version-check ruff==$(RUFF_VERSION)

# mypy reads the types of the examples' libraries.
$(MYPY): examples/python/requirements.txt testing/python/example/requirements.txt
	python3 -m venv .cache/mypy-$(MYPY_VERSION)
	.cache/mypy-$(MYPY_VERSION)/bin/pip install --quiet --disable-pip-version-check --no-compile mypy==$(MYPY_VERSION) -r $< \
		$$(grep ^pytest== testing/python/example/requirements.txt)
	touch $@

.PHONY: vulncheck
vulncheck: ## look for known vulnerabilities in Go and in the three modules' dependencies: ARGS="-db URL"
	go run golang.org/x/vuln/cmd/govulncheck@$(GOVULNCHECK_VERSION) $(ARGS) ./... ./test/...
	go run golang.org/x/vuln/cmd/govulncheck@$(GOVULNCHECK_VERSION) -C packaging $(ARGS) ./...

# npm writes this file last.
NODE_MODULES := web/node_modules/.package-lock.json

$(NODE_MODULES): web/package-lock.json
	cd web && npm ci

# tsc reads KafkaJS's types from here.
KAFKAJS := .cache/kafkajs/node_modules/.package-lock.json

$(KAFKAJS): test/clients/kafkajs/package-lock.json
	mkdir -p .cache/kafkajs && cp test/clients/kafkajs/package*.json .cache/kafkajs
	cd .cache/kafkajs && npm ci --ignore-scripts

# The test runners and clients: tsc reads their types, and make packages runs them.
RUNNERS := testing/node/example/node_modules/.package-lock.json

$(RUNNERS): testing/node/example/package-lock.json
	cd testing/node/example && npm ci --ignore-scripts

# What make web builds. It is committed, so that neither go install nor a release needs Node.
WEB_BUILT := internal/gateway/console/dist testing/node/dist

web: $(NODE_MODULES) $(RUNNERS) ## build the console's files from web/, and the npm package's from testing/node/src (needs Node)
	cd web && npm run build
	rm -rf testing/node/dist && web/node_modules/.bin/tsc -p testing/node

web-check: $(NODE_MODULES) $(KAFKAJS) $(RUNNERS) ## check the sources in web/, testing/node, examples/node and the client matrix, and that make web has built them
	cd web && npm run check
	cd examples/node && ../../web/node_modules/.bin/biome check --error-on-warnings --config-path ../../web *.ts
	web/node_modules/.bin/tsc -p test/clients/matrix/kafkajs
	cd test/clients/matrix/kafkajs && $(CURDIR)/web/node_modules/.bin/biome check --error-on-warnings --config-path $(CURDIR)/web *.cjs
	cd testing/node && ../../web/node_modules/.bin/biome check --error-on-warnings --config-path ../../web src example/*.test.*
	cd packaging/check/languages/testdata/node && $(CURDIR)/web/node_modules/.bin/biome check --error-on-warnings --config-path $(CURDIR)/web .
	@before=$$(mktemp -d) && trap 'rm -rf "$$before"' EXIT && tar -c $(WEB_BUILT) | tar -xC "$$before" && $(MAKE) -s web && \
	for dir in $(WEB_BUILT); do diff -rq "$$before/$$dir" $$dir || { echo "$$dir was out of date, and is now rebuilt: commit it"; exit 1; }; done
	web/node_modules/.bin/tsc -p testing/node/tsconfig.tests.json

# These two install what they need: Chromium, a font, kcat and npm's packages.
console: build ## click through the console in Chromium, against real nodes: SPEC="topics groups"
	go run ./test console $(SPEC)

screenshots: build ## take pictures of the console's pages, into .cache/console/screenshots: PAGE=regexp
	go run ./test console -task -screenshots -grep '$(PAGE)' screenshots

interop: build ## run Kafka's tools and other clients against chronik: BROKER=host:port SUITE=name,name ARGS=-ci|-long
	go run ./test interop -server bin/chronik-server -broker '$(BROKER)' -suite '$(SUITE)' -data-dir '$(DATA_DIR)' $(ARGS)

# As root. Installs what it needs: nftables, iproute2, Java, Kafka's jars, librdkafka.
faults: RUNS = 10
faults: build ## inject faults into clusters of real processes: RUNS=10 SEED=1 SECONDS=60 TARGET=chronik|kafka FAULTS=name,name
	$(CHECKED) go run ./test faults -target $(TARGET) -server bin/chronik-server -runs $(RUNS) -seed $(SEED) -length $(SECONDS)s -faults '$(FAULTS)'

# Installs the client libraries, and Kafka, on which it runs the cells that fail.
matrix: build ## take each client library through ordinary events: CLIENTS=name,name EVENTS=name,name TARGET=chronik|kafka ARGS="-server PATH"
	go run ./test matrix -target $(TARGET) -clients '$(CLIENTS)' -events '$(EVENTS)' $(ARGS)

fixture: ## keep data of a release, which every later build must open: COMMIT=v0.8.0
	go run ./test fixture '$(COMMIT)'

fuzz: ## run every fuzz target for a while: T=10s PACKAGES=folder
	.ci/fuzz '$(T)' '$(PACKAGES)'

crash: ## crash logs on a simulated disk, then kill -9 a broker under load and compare what it kept: N=5
	$(CHECKED) go test ./internal/log/storage -count=1
	@$(CHECKED) go test ./internal/cluster/nodetest -list '^TestCrash' | grep '^TestCrash' || { echo 'no crash test'; exit 1; }
	$(CHECKED) go test ./internal/cluster/nodetest -run '^TestCrash' -count=1 -v -timeout 60m -args -crash.rounds=$(N)

sweep: ## damage each file of a node and each kind of object in turn: one case in 100, or with LONG=1 all
	$(CHECKED) $(if $(LONG),CHRONIK_LONG=1) go test ./internal/testkit/sweep -count=1 -timeout 0

sim: ## run seeded clusters in virtual time, and check their invariants: SEEDS=2000
	$(CHECKED) go run ./cmd/chronik-sim -seeds $(SEEDS)
	$(CHECKED) go run ./cmd/chronik-sim -groups -seeds $$(($(SEEDS) / 5 + 1))

model: ## run whole nodes in virtual time, and compare each replica with a model: SEEDS=2000 SEED=1 REPLAY=seed|file ARGS=-model.survey
	$(CHECKED) go test ./internal/testkit/modeltest -run '^$(if $(REPLAY),TestReplay,TestSeeds)$$' -count=1 -v -timeout 0 \
		-args -model.seeds $(SEEDS) -model.from $(SEED) -model.replay '$(or $(abspath $(wildcard $(REPLAY))),$(REPLAY))' $(ARGS)

month: ## run three whole nodes for 30 days of virtual time: nothing may grow, expire early or stay alarmed
	go test ./internal/testkit/monthtest -run '^TestMonth$$' -count=1 -v -cpu 1 -timeout 2h -args -month

# A few of the mistakes are first found after thousands of seeds.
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

# One program at a time, because they share the index.
commands: ## regenerate docs/commands from the help texts
	go test -p 1 ./cmd/chronik ./cmd/chronik-server ./cmd/chronik-bench -run '^TestCommandsDoc' -count=1 -args -update

extensions: ## regenerate docs/reference/extensions.md from the table of tagged fields
	go test ./internal/kafka/extension -run '^TestExtensionsDoc' -count=1 -args -update

metrics: ## regenerate docs/reference/metrics.md from the list of metrics
	go test ./internal/node/metrics -run '^TestMetricsDoc' -count=1 -args -update

dashboard: ## regenerate monitoring/dashboard.json from test/dashboard
	go run ./test/dashboard monitoring/dashboard.json

settings: ## regenerate docs/reference/settings.md from the tables of settings
	go test ./internal/node/config -run '^TestSettingsDoc' -count=1 -args -update

clean: ## remove what was built and installed
	rm -rf bin dist .cache

include test/measure/measure.mk
