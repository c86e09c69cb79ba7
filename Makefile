# `make help` lists the targets.
.PHONY: run cluster help build test test-all check policy unit unit-short simulation e2e race race-core race-sample
.PHONY: test-build test-report race-build generate cross fuzz stress clean

STATICCHECK = honnef.co/go/tools/cmd/staticcheck@v0.8.2
# The packages of compat that need nothing but Go.
E2E = faults/crash product/manual product/openapi
FUZZTIME ?= 10s
BROKER_PORTS ?= 9092,9093,9094
# With a port, such as 2181, the cluster runs on ZooKeeper instead of the built-in quorum. That needs Java.
ZOOKEEPER_PORT ?=
CONSOLE_PORT ?= 9308
REGISTRY_PORT ?= 8081
CLUSTER_DIR ?= gregor-cluster

# make test PKG=./log RUN=TestCrash ARGS=-v selects packages and tests, and passes further flags to go test.
PKG =
RUN =
ARGS =

# All targets have the flags of a release, so that they share what they compile. With -trimpath, clones share it too.
# Debug information takes a sixth of the compiler's time, and the linker drops it.
export GOFLAGS := $(shell go env GOFLAGS 2>/dev/null) -trimpath -gcflags=all=-dwarf=false
# Only the race detector needs cgo.
export CGO_ENABLED ?= $(if $(filter 1 -race,$(GREGOR_RACE) $(ARGS)),1,0)
race race-sample race-build bench-test: export CGO_ENABLED = 1
# The compiler, the analyzers and the tests spend much of their time collecting garbage.
test generate policy unit unit-short simulation race race-sample: export GOGC = 400
build check test-build race-build compat-check cross: export GOGC = 400
build check test-build race-build compat-check cross: export GOMEMLIMIT = 2GiB

# The unit tests keep their files in memory if there are 2 GiB of room, so that syncs cost nothing. Tests of durability
# use crashfs, or are in compat. An empty value selects the usual temporary directory.
TEST_TMPDIR ?= $(shell test -w /dev/shm && df -Pk /dev/shm | awk 'NR == 2 && $$4 > 2 * 1024 * 1024 { print "/dev/shm" }')
# These packages hold only tests and their support. Optimizing them would take half of the time to compile them.
ONLY_TESTS = cmd/gregor/internal/command $(addprefix broker/internal/,.../integration testkit/conformance testkit/filefaults)
UNOPTIMIZED = '-gcflags=./broker/internal/testkit/...=-dwarf=false -l' \
	$(foreach pattern,$(ONLY_TESTS),'-gcflags=./$(pattern)=-dwarf=false -N -l')
# The package virtualtime explains these flags. With VIRTUAL_TIME= the broker's tests use the real clock and sockets.
VIRTUAL_TIME = -tags invariants,virtualtime -ldflags=-checklinkname=0
# The tag turns the assertions on. Of two -tags, the last one counts.
TAGS = -tags invariants $(VIRTUAL_TIME)
# .ci/run sets TEST_NOTE_SKIPS, and passes the events of go test to bin/testreport.
SHOW_SKIPS = $(if $(TEST_NOTE_SKIPS),-json)
# To cache a result, go test resolves every path that the tests have opened, which can cost as much as running them.
# -count=1 prevents that. Many tests wait for timers, so more packages run at once than there are cores.
TESTFLAGS = -vet=off -count=1 -timeout 10m -p $$(($$(getconf _NPROCESSORS_ONLN) + 2)) $(UNOPTIMIZED) $(TAGS) \
	$(SHOW_SKIPS) $(if $(TEST_TMPDIR),-exec 'env TMPDIR=$(TEST_TMPDIR)')

run: build ## Run the broker on 127.0.0.1:9092, with its console on 9308, its registry on 8081 and its data in ./gregor-data
	./bin/gregor serve --http 127.0.0.1:9308 --registry 127.0.0.1:$(REGISTRY_PORT)

cluster: build ## Run a cluster of three brokers on 127.0.0.1:9092 to 9094, with consoles on ports 9308 to 9310
	@go -C compat build -ldflags -s -o ../bin/localcluster ./cmd/localcluster
	@exec bin/localcluster -dir "$(CLUSTER_DIR)" -broker-ports "$(BROKER_PORTS)" -zookeeper-port "$(ZOOKEEPER_PORT)" \
		-console-port "$(CONSOLE_PORT)" -registry-port "$(REGISTRY_PORT)"

help: ## List the targets
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / { printf "  %-14s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

build: ## Build bin/gregor
	@cmd/gregor/packaging/build.sh -ldflags "$(LINKFLAGS)" -o bin/gregor

# compat and its benchmark are modules of their own. RUN is not expanded, because a pattern may contain a dollar sign.
BENCH_PKG = $(patsubst ./compat/bench%,.%,$(filter ./compat/bench%,$(PKG)))
COMPAT_PKG = $(patsubst ./compat%,.%,$(filter-out ./compat/bench%,$(filter ./compat%,$(PKG))))
MAIN_PKG = $(if $(PKG),$(filter-out ./compat%,$(PKG)),$(if $(RUN)$(ARGS),./...))
SELECTION = -run '$(value RUN)' $(ARGS)
test: $(if $(PKG)$(RUN)$(ARGS),,policy unit-short) ## Run policy, and the unit tests with fewer random cases; or only PKG=./log RUN=TestCrash
	$(if $(MAIN_PKG),go test $(TESTFLAGS) $(MAIN_PKG) $(SELECTION))
	$(if $(COMPAT_PKG),$(COMPAT_TEST) -timeout 45m $(COMPAT_PKG) $(SELECTION))
	$(if $(BENCH_PKG),go -C compat/bench test -vet=off -count=1 $(BENCH_PKG) $(SELECTION))

# Without PKG and RUN, this selects the test functions that were added or edited since BASE, committed or not.
BASE = main
COUNT = 20
stress: export STRESS_ARGS = $(ARGS)
stress: ## Repeat the tests that differ from BASE=main, or those of PKG and RUN, COUNT=20 times under load
	@MAKE='$(MAKE)' .ci/stress '$(BASE)' '$(COUNT)' '$(PKG)' '$(value RUN)' "$$STRESS_ARGS"

generate: ## Update the generated pages of the manual; PKG=./cmd/gregor updates only that package's
	go generate $(or $(PKG),./...)

test-all: policy unit simulation e2e ## Run policy, unit, simulation and e2e; needs only Go and make

# The analyzers compile every package and its tests. With the flags of the tests, they find that work already done.
# staticcheck takes such flags only from the environment.
check: export GOFLAGS += $(UNOPTIMIZED) -tags=invariants,simulation
check: ## Run gofmt, go vet and staticcheck
	@unformatted=$$(gofmt -l . 2>/dev/null); if [ -n "$$unformatted" ]; then echo "not formatted, run gofmt -w on:"; echo "$$unformatted"; exit 1; fi
	go vet ./...
	go run $(STATICCHECK) ./...

policy: ## Check the rules for imports, file sizes and layout
	go -C compat test -vet=off -count=1 ./product/policy

# Compiles what unit and simulation both link.
test-build:
	@go list -export -deps $(UNOPTIMIZED) $(TAGS) ./... >/dev/null

test-report:
	@go -C compat build -ldflags -s -o ../bin/testreport ./cmd/testreport

# The second command tests the system calls on a real file system too.
unit: ## Run the unit tests
	go test $(TESTFLAGS) ./...
	go test -vet=off -count=1 -tags invariants $(SHOW_SKIPS) ./log/vfs ./log/internal/uncached

unit-short:
	go test -short $(TESTFLAGS) ./...

# With TEST_SEEDS or TEST_DURATION, the test binary starts a process for each seed. It then runs without go test, so that
# its summary is the last line. TEST_COVER=./log/...,./wire has it report what no seed has reached in those packages.
SIMULATION_TEST = go test $(TESTFLAGS) -tags invariants,simulation -ldflags=-checklinkname=0 \
	$(if $(TEST_COVER),-coverpkg=$(TEST_COVER))
simulation: ## Run clusters through faults on virtual time; TEST_SEED=100 TEST_DURATION=10m runs new seeds on all cores
ifeq ($(TEST_SEEDS)$(TEST_DURATION),)
	$(SIMULATION_TEST) -v -timeout 3h ./broker/internal/testkit/simulation $(SIMULATION)
else
	@dir=$$(mktemp -d) && trap 'rm -rf "$$dir"' EXIT && trap : INT TERM && \
	$(SIMULATION_TEST) -c -o "$$dir/simulation" ./broker/internal/testkit/simulation && \
	GOCOVERDIR="$$dir" "$$dir/simulation" -first-seed $(or $(TEST_SEED),0) -seeds $(or $(TEST_SEEDS),0) \
		-duration $(or $(TEST_DURATION),0) $(SIMULATION)
endif

e2e: ## Test the real binary with a Go client, kill -9 included, and the commands in the README
	go -C compat test -vet=off -count=1 -timeout 10m $(SHOW_SKIPS) $(addprefix ./,$(E2E))

# A race needs two goroutines. These are the packages whose code or tests start one, or import a package that runs
# their code in one.
CONCURRENT = ^[[:space:]]*go [[:alpha:]]|\.(Go|AfterFunc|Parallel)[(]|/(broker|wire|jobs|(broker|embed|quorum|tree|http)test)"$$
RACE = $(patsubst ./%/,gregor/%,$(sort $(dir \
	$(shell grep -lE '$(CONCURRENT)' $(addsuffix /*.go,$(patsubst gregor%,.%,$(shell go list ./...)))))))
# In Go 1.26, all timers of a synctest bubble share one context of the race detector. Two threads that fire timers at
# once corrupt it, and the test binary crashes. Packages with bubbles therefore run with -cpu 1. The detector still
# finds their races, because it looks for missing synchronization and not for simultaneous accesses.
SYNCTEST = $(shell go list -race -f '{{.ImportPath}} {{.TestImports}} {{.XTestImports}}' $(RACE) | \
	awk '/testing\/synctest/ { print $$1 }')
RACE_TEST = go test -race -short $(TESTFLAGS) -timeout 20m
# $(call race_test,PACKAGES,FLAGS) notes a failure in the shell variable status.
race_test = \
	$(RACE_TEST) $(2) -cpu 1 $(filter $(SYNCTEST),$(1)) || status=$$?; \
	$(RACE_TEST) $(2) $(filter-out $(SYNCTEST),$(1)) || status=$$?
# By default, each test binary sleeps for a second before it exits. -short runs fewer of the seeds that unit runs.
race race-sample: export GORACE = atexit_sleep_ms=0
race: ## Run the unit tests with the race detector; needs a C compiler
	status=0; $(call race_test,$(RACE)); exit $$status

race-core: race ## The same as race

# The tests of whole brokers, quorums and log directories, and the models of disks, take most of the time of race. In
# each of these packages, all tests start, load and stop the same goroutines. The sample has those that are about
# concurrency, and by the length of their names a quarter of the rest. The commit's hash chooses that quarter.
QUARTER ?= $(shell echo $$((0x0$$(git rev-parse HEAD 2>/dev/null | cut -c1) % 4)))
SAMPLED = gregor/broker %/integration %/offline %/conformance %/filefaults %/internal/command \
	%/quorum/node %/quorum/formation %/logdir %/diskturn
SAMPLE = -run '^Test.{$(QUARTER)}(....)*$$|Race|Concurren|AtOnce'
race-sample: ## Like race, but with a quarter of the tests in the slowest packages; QUARTER=0 to 3 chooses it
	status=0; \
	$(call race_test,$(filter $(SAMPLED),$(RACE)),$(SAMPLE)); \
	$(call race_test,$(filter-out $(SAMPLED),$(RACE))); \
	exit $$status

# Compiles what race links.
race-build:
	@go list -race -test -export -deps $(UNOPTIMIZED) $(TAGS) $(RACE) >/dev/null

# Nobody runs this binary, so the compiler need not optimize it.
cross: ## Check that gregor builds for macOS
	GOOS=darwin GOARCH=arm64 go build '-gcflags=all=-dwarf=false -N -l' -o /dev/null ./cmd/gregor

# The targets are read from the sources, because go test -list would compile and link the tests of every package.
# Go sometimes reports the end of -fuzztime itself as a failure, without an input. Such a target runs again.
FUZZ = go test -vet=off -tags invariants -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 1s $$package
fuzz: ## Run every fuzz target for FUZZTIME
	@status=0; for package in $$(go list ./...); do \
		for target in $$(grep -hso '^func Fuzz[[:alnum:]_]*' .$${package#gregor}/*_test.go | cut -c6-); do \
			echo "$$package $$target"; \
			output=$$($(FUZZ) 2>&1); result=$$?; \
			if [ $$result != 0 ] && echo "$$output" | grep -qx ' *context deadline exceeded'; then \
				output=$$($(FUZZ) 2>&1); result=$$?; \
			fi; \
			echo "$$output"; [ $$result = 0 ] || status=1; \
		done; \
	done; exit $$status

clean: ## Remove what was built
	rm -rf bin dist

include cmd/gregor/packaging/packaging.mk
include compat/compat.mk
-include compat/bench/bench.mk
