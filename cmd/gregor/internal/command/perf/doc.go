// Package perf implements `gregor cluster perf`, which measures the throughput and latency that one client gets from a
// cluster.
package perf
