// Command bench measures gregor beside Apache Kafka on one machine, in one sitting, on a real disk. README.md says how
// to run it and what each figure means.
//
// It is a module of its own, so that its client library never becomes a dependency of the broker. Packages: target runs
// the brokers, raw is the lean client, work holds the workloads, stats the arithmetic, report the table.
// The suites that run only on gregor are in internal/features, internal/mirror and internal/tiered.
package main
