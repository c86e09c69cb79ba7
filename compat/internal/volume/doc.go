// Package volume gives a test a file system of its own, which it can fill, make fail or hang, or cut from its power.
//
// Mounting needs root. A Disk also needs loop devices, FUSE for its volatile write cache, and e2fsprogs or xfsprogs.
// A file system is unmounted when its test ends. The package has no locks and no goroutines.
package volume
