// Package metanode reads and writes the nodes of the metadata tree that several areas share: the brokers that belong to
// the cluster, tombstones of deleted topics, the settings of groups, and the highest schema ids.
//
// The package has no locks and no goroutines.
package metanode
