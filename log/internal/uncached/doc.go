// Package uncached reads files from the disk instead of the page cache, and leaves the cache as it is.
//
// On Linux it uses O_DIRECT. Where a file system refuses that, reads go through the cache with the advice that they will
// not be repeated. Evicting pages afterwards is no substitute, because it would also evict those that consumers need.
package uncached
