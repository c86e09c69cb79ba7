// Package shortage reports a lack of file descriptors or inodes, which would otherwise look like a fault of the disk.
//
// The package has no locks. [Watch] starts one goroutine.
package shortage
