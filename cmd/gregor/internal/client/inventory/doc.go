// Package inventory lists topics with the replicas, offsets and size of each partition, and the copies of their records
// that outlast a deletion.
package inventory
