// Package tiered is the area that keeps closed segments in an object store, where consumers can still read them. See
// docs/design/tiered-storage.md.
//
//	objectstore  the interface of a store
//	bucket       the stores: a folder, and S3
//	owner        keeps two clusters from sharing a store
//	layout       the names and formats of a segment's objects
//	reader       serves remote segments to consumers from a cache
package tiered
