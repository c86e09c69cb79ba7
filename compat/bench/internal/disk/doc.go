// Package disk measures what a file system can do without a broker, and sets up the conditions for the workloads that
// are about disks: a busy neighbour, files that are not in the page cache, and file systems on loop devices.
//
// It touches only the files and directories that it is given or has made. It has no locks and starts no goroutines.
package disk
