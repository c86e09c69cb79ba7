// Package owner ties a store to one cluster, and all nodes of that cluster to one store.
//
// The owner object holds a random token from the cluster's metadata; the cluster id alone would not do, because people
// copy it with their configuration. In the other direction, the metadata names a marker object with a random key. A
// node that does not find the marker is looking at another store, or at an empty mount point.
//
// A Guard changes the store only if it has read the owner object recently; see schedule.go. After TakeOver, the former
// owner completes no segment and starts no Delete. A request that was already on its way may still arrive, and for some
// seconds it may store other objects, so two clusters must never use the same key. An outdated copy of the cluster's
// own data is fenced in the same way; see generation.go. So is a copy at new addresses; see suspend.go.
//
// Locks, outermost first. Both are held over calls to the store and the metadata:
//   - Guard.checking, while one call checks the store for all
//   - Guard.connecting, while a node connects
package owner
