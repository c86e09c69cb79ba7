// Package producerperf runs Kafka's own ProducerPerformance, the program behind kafka-producer-perf-test.sh, with the
// Java client's defaults and a payload file.
//
// All runs share one JVM, so that the client is compiled once and not during each measurement.
package producerperf
