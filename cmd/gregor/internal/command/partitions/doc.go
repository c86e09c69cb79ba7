// Package partitions implements "gregor topic partitions", which closes and opens partitions of a gregor broker.
package partitions
