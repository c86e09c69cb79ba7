// Package configsync keeps what is applied in memory equal to the configuration nodes in the metadata, while requests
// to this broker and notifications from other brokers race.
//
// Both read or write a node and apply the result under the lock of that node, so the last one to apply has seen the
// newest keys. Different nodes do not wait for each other's I/O.
//
// Lock order:
//
//   - Mirror.nodes, one lock for each node, in the order of the paths, held over its metadata I/O
//   - Mirror.mu, held while keys are applied
//   - Resources.mu
//
// No goroutine outlives a call.
package configsync
