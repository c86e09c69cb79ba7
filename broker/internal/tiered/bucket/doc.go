// Package bucket implements objectstore.Store for a folder and for S3.
//
// Every call fails after 30 seconds without progress. Time spent waiting for the caller does not count. A call to a
// folder runs in a goroutine of its own, which stays behind if the mount hangs.
package bucket
