// Package volume emulates a cloud volume: a block device on which every write takes a fixed time, writes overlap, and
// all of them share a bandwidth and, optionally, a number of operations a second. Reads and flushes cost nothing.
//
// Mount returns XFS on such a device. It needs root, /dev/fuse, loop devices and mkfs.xfs. The layers are:
//
//	XFS → loop device with direct I/O → one file served by FUSE → memory
//
// The FUSE server is a process of its own, so that the load generator neither delays it nor is charged for its CPU.
// Mount starts the running program again with the argument Command, and that program must then call Serve.
//
// Each layer is held only by the one above it. Unmounting XFS therefore frees the loop device and ends the server.
package volume
