// Package partitions implements "gregor partitions", which closes and opens partitions of a gregor broker.
package partitions
