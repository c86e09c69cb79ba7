// Package inventory lists topics with the replicas, offsets and size of each partition.
package inventory
