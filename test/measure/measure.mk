# The tasks that measure, which the Makefile includes. Run them on a machine with nothing else to do.

# How often each failure is injected, and which client measures it.
TRIALS ?= 20
CLIENT ?= both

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

# What share of their partitions, producers, connections and consumers the workloads of stress have.
SHARE ?= 1

.PHONY: failover outages catchup figures operator figures-retries figures-schemas figures-many console-figures compare compare-tiering \
	compare-mirror measure-idle-mirror performance performance-compare profile bench guard stress

failover: build ## measure how long clients are held up when a node dies, is paused, restarts: TRIALS=20 CLIENT=java|franz|both TARGET=chronik|kafka
	go run ./test measure failover -server bin/chronik-server -trials $(TRIALS) -client '$(CLIENT)' -target '$(TARGET)'

outages: build ## measure how long clients are held up while dedicated controllers are away, beside Kafka, as root: ARGS="-stopped 10m"
	go run ./test measure outages -server bin/chronik-server $(ARGS)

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

console-figures: build ## measure the console's first view, and search and tail over ten million records: ARGS="-records 100000"
	go run ./test console -task -runs $(RUNS) $(ARGS) figures

# With ARGS it leaves out tiered storage, which takes the longest.
compare: build ## measure Apache Kafka and chronik in turn, three nodes each, on a machine with nothing else to do: ARGS="--turns 3 --only one,partitions"
	@mkdir -p .cache
	bin/chronik-bench compare --report .cache/benchmark.html --table .cache/benchmark.md $(ARGS)
	$(if $(ARGS),,$(MAKE) compare-tiering compare-mirror)

# With 4.5 times GIB of disk. Installs MinIO.
compare-tiering: build ## the part of compare that measures tiered storage, on a directory and on MinIO: GIB=10 ARGS="-only read -columns kafka,directory"
	@mkdir -p .cache
	go run ./test measure stress -tiering -gib $(GIB) -table .cache/tiering.md $(ARGS)

compare-mirror: build ## the part of compare that measures a mirror beside MirrorMaker 2: ARGS="-only chronik -nodes 1 -gib 1"
	@mkdir -p .cache
	go run ./test measure mirroring -table .cache/mirroring.md $(ARGS)

measure-idle-mirror: build ## what an idle mirror exchanges with its source
	go run ./test measure mirroring-idle $(ARGS)

# A run measures one commit, by default the last that changed more than the manual. Its programs are built once, from
# a clone, so the figures that one part writes into this checkout do not change what the next part measures.
COMMIT ?= $(shell git log -1 --format=%h -- . ':!docs' ':!*.md' 2>/dev/null)
MEASURED := .cache/performance/$(shell git rev-parse --short=12 '$(COMMIT)' 2>/dev/null)
PARTS ?= compare tiering mirroring failover outages slow-disk many schemas large distant first-record

# Each part but compare is a scenario of test/measure, and writes the block of its name.
PART_tiering := stress -tiering -bench $(MEASURED)/chronik-bench -only produce,read -columns kafka,directory -gib 1.5 -turns 1 -seconds 6
PART_mirroring := mirroring -gib 0.5 -seconds 8
PART_failover := failover -client java -trials 3 -kinds 'nothing,leader killed,both killed,leader paused,leader cut off,leader restarted'
PART_outages := outages -stopped 10m
PART_slow-disk := stress -only slow-disk -seconds 10
PART_many := figures-many -idle 10s -settle 5s
PART_schemas := figures-schemas -runs 1 -validated 800000
PART_large := large -chronik $(MEASURED)/chronik
PART_distant := distant
PART_first-record := first-record

# As root, on a machine with nothing else to do. A part that fails does not stop the others.
performance: $(MEASURED)/test ## measure the manual's figures, and write them into it: PARTS="compare tiering" COMMIT=hash ARGS=flags
	@$(if $(PARTS),$(MAKE) --no-print-directory -k -j1 COMMIT=$(notdir $(MEASURED)) $(addprefix performance-,$(PARTS)))

# The loads of README's table, and the latency of one sender. With ARGS, other scenarios are measured.
HEADLINE := --only callers,one,full,failover,single-callers,single-one,minutes --turns 3 --losses 1 --flush=false --limits=false

performance-compare: $(MEASURED)/test
	$(MEASURED)/chronik-bench compare --results $(MEASURED)/compare $(or $(ARGS),$(HEADLINE))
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

bench: ## run the benchmarks, briefly, with what they allocate: BENCH=regexp BENCHTIME=100ms
	go test -run '^$$' -bench '$(BENCH)' -benchtime $(BENCHTIME) -benchmem ./chroniktest ./cmd/... ./internal/...

guard: RUNS = 6
guard: ## compare the benchmarks with those of another commit, and fail where one is slower or allocates more: BASE=commit BENCH=regexp RUNS=6 BENCHTIME=100ms
	go run ./test measure guard -base '$(BASE)' -bench '$(BENCH)' -runs $(RUNS) -benchtime $(BENCHTIME)

# With 30 GiB of disk for cold, and room for some 20,000 open files.
stress: SECONDS = 20
stress: build ## put three nodes under stress, and count what they keep: ONLY=name,name SECONDS=20 GIB=10 SHARE=1 TARGET=chronik|kafka
	go run ./test measure stress -server bin/chronik-server -bench bin/chronik-bench -only '$(ONLY)' -seconds $(SECONDS) -gib $(GIB) -share $(SHARE) -target '$(TARGET)'
