// Package volume gives a test a file system of its own, which it can fill, make fail, or cut from its power.
//
// Mounting needs root, and ext4 also needs loop devices and e2fsprogs. A file system is unmounted when its test ends.
// The package has no locks and no goroutines.
package volume
