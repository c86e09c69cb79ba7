# gregor beside Apache Kafka on this machine, see compat/bench/README.md. The root Makefile includes this file.
# BENCH holds flags, for example: make bench BENCH="-quick -target gregor -run produce"
.PHONY: bench bench-quick bench-manual bench-summary bench-steady bench-features bench-growth bench-test
BENCH ?=
RUN_BENCH = cd compat/bench && go build -o ../../bin/bench . && exec ../../bin/bench

bench: ## Benchmark gregor beside Apache Kafka
	$(RUN_BENCH) $(BENCH)

bench-quick: ## Benchmark the headline rows in under ten minutes
	$(RUN_BENCH) -quick -suite headline $(BENCH)

bench-manual: ## Measure docs/reference/benchmarks.md again, and write its tables, its chart and README's table
	$(RUN_BENCH) -suite manual -save ../../bin/benchmark.json -page ../../docs/reference/benchmarks.md \
		-readme ../../README.md $(BENCH)

bench-summary: ## Measure a longer table of single workloads, into bin/
	$(RUN_BENCH) -suite summary -save ../../bin/benchmark.json -summary ../../bin $(BENCH)

bench-steady: ## Add the steady load and the chart to the results of bench-summary
	$(RUN_BENCH) -suite steady -merge -save ../../bin/benchmark.json -summary ../../bin $(BENCH)

bench-features: ## Time searches, schemas, queues and the commands, each against a baseline
	$(RUN_BENCH) -suite features $(BENCH)

bench-growth: ## Check that one change costs the same beside ten times as many topics, groups, users and so on
	@cd compat/bench && go build -o ../../bin/growth ./growth && exec ../../bin/growth $(BENCH)

# The benchmark's own parts: batches, answers, quantiles, table.
bench-test: ## Test the benchmark's own code
	cd compat/bench && go vet ./... && go test -race $(SHOW_SKIPS) ./...
