// Package tiered tests the real binary with its records in SeaweedFS: through kills, outages and wrong credentials, and
// through the loss of all its disks.
//
// A long test keeps a topic of 10 GB (-topic-mb) on a disk of 500 MB.
package tiered
