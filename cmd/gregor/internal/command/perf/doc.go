// Package perf implements `gregor perf`, which measures the throughput and latency that one client gets from a cluster.
package perf
