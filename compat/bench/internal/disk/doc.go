// Package disk measures what a file system can do without a broker, and sets up the conditions for the workloads that
// are about disks: a busy neighbour, files that are not in the page cache, and file systems on loop devices, which can
// have a limit of operations.
//
// It touches only the files, directories and devices that it is given or has made.
package disk
