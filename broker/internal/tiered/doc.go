// Package tiered is the area that keeps closed segments in an object store, where consumers can still read them. See
// docs/design/tiered.md.
//
//	objectstore  the interface of a store
//	bucket       the stores: a folder, and S3
//	owner        keeps two clusters from sharing a store
//	layout       the names and formats of a segment's objects; layout/layouttest stores them in tests
//	segments     the records of remote segments, and each replica's view of them
//	metastore    keeps those records in __remote_log_metadata
//	plan         decides what to copy, expire and delete
//	leader       does that for one partition, in an order that survives crashes
//	remotelog    the service, which schedules the work and reports its state
//	reader       serves remote segments to consumers from a cache
//
// Package storage/integration tests all of these in running brokers. The area backup stores its objects in the same
// bucket.
package tiered
