// Package replica holds the topics and partitions that this broker knows, with the logs of its local replicas.
package replica
