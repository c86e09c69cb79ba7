# Proof from outside, see compat/README.md. The root Makefile includes this file.
.PHONY: compat compat-check compat-deps compat-long record

# What the tests need: kcat, kafka-python, Kafka's jars. Does nothing when all is there.
compat-deps: ## Install what compat needs
	cd compat && go run ./cmd/compat-deps

# staticcheck on every module below compat. Any finding fails, unless it matches a line of staticcheck.ignore.
compat-check: ## Run staticcheck on the modules below compat
	@set -e; for module in $$(find compat -name '.*' -prune -o -name go.mod -exec dirname {} \;); do \
		echo "staticcheck $$module"; \
		findings=$$(go -C $$module run $(STATICCHECK) -fail none ./...) || { echo "$$findings"; exit 1; }; \
		printf %s "$$findings" | sed "s|^|$$module/|" | { grep -vx -f compat/staticcheck.ignore && exit 1; [ $$? = 1 ]; }; \
	done

# Other projects' test suites and Kafka's checkers take minutes each, so compat-long runs them.
COMPAT_LONG = kafka/compact kafka/dump clients/suites

# So do these single tests: the release packages, long outages of ZooKeeper, and some that start Apache Kafka often.
LONG_OUTAGES = Faults|TwoFaults|MoveKilled
LONG_WITH_KAFKA = SteersKafka|InSyncOfKafka|LostDirectory|RoundTripZooKeeper|KilledKafkaWithTwoDirectories
COMPAT_LONG_TESTS = ^Test(Packages|$(LONG_OUTAGES)|$(LONG_WITH_KAFKA))$$|^TestObeys$$/2.8.2

# Every other package that `make test` does not run. go test starts them in the order given, and the first two take longest.
COMPAT = gregor/compat/kafka/zookeeper gregor/compat/faults/replication \
	$(filter-out $(addprefix gregor/compat/,kafka/zookeeper faults/replication product/policy $(E2E) $(COMPAT_LONG)),$(shell go -C compat list ./...))

# GREGOR_RACE=1 builds the broker with the race detector.
compat: compat-deps ## Test with other clients, Apache Kafka and the packages; installs what it needs
	go -C compat vet ./...
	go -C compat test -count=1 -timeout 25m -skip '$(COMPAT_LONG_TESTS)' $(COMPAT)

# Asks Apache Kafka 2.8.2, 3.9.1 and 4.4.0 again what the broker's tests compare with (broker/testdata); see what changed with git diff.
record: ## Record Apache Kafka's responses again
	cd compat && go test -count=1 -timeout 25m -v ./kafka/record -recording

# make compat-long CAMPAIGN='-duration 2h -seed 7' runs another fault campaign.
CAMPAIGN ?= -duration 30m
compat-long: compat-deps ## Run the tests that take minutes each, and 30 minutes of faults in a cluster
	go -C compat test -count=1 -timeout 15m $(addprefix ./,$(COMPAT_LONG))
	go -C compat test -count=1 -timeout 20m -run '$(COMPAT_LONG_TESTS)' ./product/install ./kafka/interop ./kafka/zookeeper
	cd compat && GREGOR_COMPAT_LONG=1 go test -count=1 -timeout 15m -v -run 'TestStreamsSmoke|TestCopiers' ./clients/txn
	cd compat && GREGOR_COMPAT_LONG=1 go test -count=1 -timeout 15m -v ./clients/security
	cd compat && GREGOR_COMPAT_LONG=1 go test -count=1 -timeout 0 -v ./faults/replication $(CAMPAIGN)
