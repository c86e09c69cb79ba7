// Command cached-disk serves an image file through FUSE like a disk with a volatile write cache: writes stay in this
// process's memory until an fsync, which is what a loop device makes of a flush. Killing the process is a power cut.
//
//	cached-disk [-slow] IMAGE MOUNTPOINT
//
// With -slow, a flush takes two milliseconds, and half of the writes reach the image before it. Several are then in
// flight at a power cut, and any of them survive.
//
// It prints a line once MOUNTPOINT/disk exists, and exits when its standard input ends. Package volume runs it.
//
// disk.mu is the only lock. The FUSE library owns the goroutines.
package main
