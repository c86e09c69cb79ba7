// Package tiered tests the real binary with its records in SeaweedFS: through kills, outages and wrong credentials, and
// through the loss of all its disks.
package tiered
