// Package sharedtree defines what a broker needs of the metadata of a cluster, beyond a meta.Tree: a session. ZooKeeper
// (package meta/zk) and the built-in quorum (package quorum/node) implement it, and the code above cannot tell them
// apart. This package has no locks and no goroutines.
package sharedtree
