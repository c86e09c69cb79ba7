// Package owner ties a store to one cluster, and all nodes of that cluster to one store.
//
// The owner object holds a random token from the cluster's metadata; the cluster id alone would not do, because people
// copy it with their configuration. In the other direction, the metadata names a marker object with a random key. A
// node that does not find the marker is looking at another store, or at an empty mount point.
//
// A Guard reads the owner object around every change. After TakeOver, no Put of the former owner succeeds and it starts
// no Delete. A request that was already on its way may still arrive. An outdated copy of the cluster's own data is
// fenced in the same way; see generation.go.
//
// Guard.connecting is the only lock. It is held over calls to the store and the metadata, while a node connects.
package owner
