// Package keyhash chooses the partition of a key as the common clients do, and tells from a topic's records which of
// them its producers are.
//
// A key that is written with two hashes is in two partitions. Its records then have no order, and a tombstone in one
// partition does not delete the value in the other.
package keyhash
